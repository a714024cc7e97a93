rule_files:
  - alerts.yml

evaluation_interval: 1m

tests:
  - interval: 1m
    input_series:
      - series: 'mendfs_metaserver_dataserver_up{slot="1", address="127.0.0.1:3333", job="mendfs"}'
        values: "1 1 0 0 0 0"
      - series: 'mendfs_dataserver_corrupt_blocks_unrepairable_total{instance="127.0.0.1:2222"}'
        values: "0 0 0 0 2 2"
      - series: 'mendfs_dataserver_blocked_ops{instance="127.0.0.1:2222"}'
        values: "0 0 3 3 0 0"
      - series: 'mendfs_mount_server_up{instance="127.0.0.1:7777", server="dataserver 1", address="d1:2222"}'
        values: "1 0 0 0 0 0"
      - series: 'mendfs_mount_failed_calls_total{instance="127.0.0.1:7777"}'
        values: "0 0 0 0 0 1"
      - series: mendfs_metaserver_all_is_well
        values: "0 0 0 0 0 0 1"
      - series: mendfs_metaserver_unreadable_files
        values: "0 0 7 7 7 7 0"
      - series: mendfs_metaserver_ranges_sharing_a_host
        values: "3+0x70"
      - series: mendfs_metaserver_trash_is_short
        values: "0 1 1 1 1 1 1 0"
    alert_rule_test:
      - eval_time: 5m
        alertname: MendfsTrashShort
      - eval_time: 6m
        alertname: MendfsTrashShort
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Files are purged from the trash early
              description: Deleted files were purged early because their space was needed. Delete files, or add a dataserver.
      - eval_time: 30m
        alertname: MendfsCopiesShareHost
      - eval_time: 61m
        alertname: MendfsCopiesShareHost
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Copies of some blocks share a host
              description: "`mend status` names the host. If the other hosts have no space for them, add a disk there."
      - eval_time: 4m
        alertname: MendfsNotWell
      - eval_time: 5m
        alertname: MendfsNotWell
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Not all is well with the filesystem
              description: "`mend status` says what is wrong, and what to do."
      - eval_time: 6m
        alertname: MendfsNotWell
      - eval_time: 3m
        alertname: MendfsFilesUnreadable
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 7 files cannot be read
              description: "`mend damaged` lists them. Bring back the servers that are offline, or restore from a backup."
      - eval_time: 6m
        alertname: MendfsFilesUnreadable
      - eval_time: 3m
        alertname: MendfsMountCutOff
        exp_alerts:
          - exp_labels: { severity: warning, instance: "127.0.0.1:7777", server: dataserver 1, address: "d1:2222" }
            exp_annotations:
              summary: The mount 127.0.0.1:7777 does not reach the dataserver 1 (d1:2222)
              description: If the server answers others, look at the network between the two.
      - eval_time: 4m
        alertname: MendfsMountFails
      - eval_time: 5m
        alertname: MendfsMountFails
        exp_alerts:
          - exp_labels: { severity: warning, instance: "127.0.0.1:7777" }
            exp_annotations:
              summary: Programs on the mount 127.0.0.1:7777 get EIO or ENOSPC
              description: The log of the mount says which files, and why.
      - eval_time: 2m
        alertname: MendfsDataserverDown
      - eval_time: 4m
        alertname: MendfsDataserverDown
        exp_alerts:
          - exp_labels: { severity: critical, slot: "1", address: "127.0.0.1:3333", job: mendfs }
            exp_annotations:
              summary: Dataserver 1 (127.0.0.1:3333) is offline
              description: Its blocks have one copy less, and writes to them may wait. Restart its service. If the disk is dead, mount a new one in its place first.
      - eval_time: 5m
        alertname: MendfsBlocksNotMended
        exp_alerts:
          - exp_labels: { severity: critical, instance: "127.0.0.1:2222" }
            exp_annotations:
              summary: The dataserver 127.0.0.1:2222 has damaged blocks without another good copy
              description: "`mend events` names the files. Bring back the servers that are offline, or restore from a backup."
      - eval_time: 5m
        alertname: MendfsWritesWait

  # Both have finished no scrub for 15 days. One scrubs every 7 days, the other every 30.
  - interval: 1m
    input_series:
      - series: 'mendfs_dataserver_scrub_age_seconds{instance="d0:2222"}'
        values: "1296000"
      - series: 'mendfs_dataserver_scrub_every_seconds{instance="d0:2222"}'
        values: "604800"
      - series: 'mendfs_dataserver_scrub_age_seconds{instance="d1:2222"}'
        values: "1296000"
      - series: 'mendfs_dataserver_scrub_every_seconds{instance="d1:2222"}'
        values: "2592000"
    alert_rule_test:
      - eval_time: 1m
        alertname: MendfsNotScrubbed
        exp_alerts:
          - exp_labels: { severity: warning, instance: "d0:2222" }
            exp_annotations:
              summary: The dataserver d0:2222 is over a week late with its scrub
              description: "Start one with `mend scrub`."

  - interval: 1m
    input_series:
      - series: 'mendfs_metaserver_job_waiting_seconds{name="snapshots"}'
        values: "0+60x70"
      - series: 'mendfs_metaserver_job_waiting_seconds{name="trash"}'
        values: "0+0x70"
    alert_rule_test:
      - eval_time: 59m
        alertname: MendfsJobWaits
      - eval_time: 62m
        alertname: MendfsJobWaits
        exp_alerts:
          - exp_labels: { severity: warning, name: snapshots }
            exp_annotations:
              summary: The job snapshots has waited for over an hour
              description: "`mend status` says why."

  - interval: 1m
    input_series:
      - series: 'mendfs_metaserver_mirror_late{path="/lab"}'
        values: "0 0 1"
      - series: 'mendfs_metaserver_mirror_lacks_files{path="/lab"}'
        values: "0 1 0"
    alert_rule_test:
      - eval_time: 1m
        alertname: MendfsMirrorLate
      - eval_time: 1m
        alertname: MendfsMirrorLacksFiles
        exp_alerts:
          - exp_labels: { severity: warning, path: /lab }
            exp_annotations:
              summary: The newest snapshot that /lab has received lacks files
              description: Its source could not read them. `mend damaged` lists them there.
      - eval_time: 2m
        alertname: MendfsMirrorLate
        exp_alerts:
          - exp_labels: { severity: warning, path: /lab }
            exp_annotations:
              summary: The mirror in /lab has missed two runs
              description: Run its `mend mirror` by hand, which says why.

  - interval: 1m
    input_series:
      - series: mendfs_metaserver_rescue_behind_seconds
        values: "0+60x12"
    alert_rule_test:
      - eval_time: 9m
        alertname: MendfsNoRescueCopy
      - eval_time: 11m
        alertname: MendfsNoRescueCopy
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: No dataserver has a current metadata backup
              description: "`mend status` says why."

  # One Prometheus watches two filesystems, and only the lab's takes no changes.
  - interval: 1m
    input_series:
      - series: 'mendfs_metaserver_is_leader{instance="h1:1111", filesystem="lab"}'
        values: "0+0x6"
      - series: 'mendfs_metaserver_is_leader{instance="b1:1111", filesystem="backup"}'
        values: "1+0x6"
      - series: 'mendfs_metaserver_is_leader{instance="b2:1111", filesystem="backup"}'
        values: "0+0x6"
    alert_rule_test:
      - eval_time: 6m
        alertname: MendfsReadOnly
        exp_alerts:
          - exp_labels: { severity: critical, filesystem: lab }
            exp_annotations:
              summary: No metaserver takes changes
              description: "`mend status` says why."

  - interval: 1m
    input_series:
      - series: 'up{job="mendfs", part="dataserver", instance="h1:9101"}'
        values: "0+0x6"
      - series: 'up{job="mendfs", part="gateway", instance="h1:5000"}'
        values: "1+0x6"
      - series: 'up{job="mendfs", part="metaserver", instance="h1:9100"}'
        values: "0+0x6"
    alert_rule_test:
      - eval_time: 4m
        alertname: MendfsScrapeFails
      - eval_time: 6m
        alertname: MendfsScrapeFails
        exp_alerts:
          - exp_labels: { severity: warning, job: mendfs, part: dataserver, instance: "h1:9101" }
            exp_annotations:
              summary: Prometheus cannot scrape the dataserver h1:9101
              description: No alert about it can fire, such as that of a full disk. Check that it runs, and that Prometheus reaches its port.

  # The leader changes after two minutes, and one scrape finds none.
  - interval: 1m
    input_series:
      - series: 'mendfs_metaserver_all_is_well{instance="h1:1111"}'
        values: "0 0 0 stale"
      - series: 'mendfs_metaserver_all_is_well{instance="h2:1111"}'
        values: "_ _ _ _ 0+0x60"
      - series: 'mendfs_metaserver_trash_is_short{instance="h1:1111"}'
        values: "1 1 1 stale"
      - series: 'mendfs_metaserver_trash_is_short{instance="h2:1111"}'
        values: "_ _ _ _ 1+0x60"
      - series: 'mendfs_metaserver_ranges_sharing_a_host{instance="h1:1111"}'
        values: "3 3 3 stale"
      - series: 'mendfs_metaserver_ranges_sharing_a_host{instance="h2:1111"}'
        values: "_ _ _ _ 3+0x60"
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: "{}", value: 2 }]
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: [{ labels: "{}", value: 3 }]

  # The trash fills the disk for ten minutes, and then live files do. Another filesystem with a large trash and no full
  # disk does not silence the alert.
  - interval: 1m
    input_series:
      - series: 'mendfs_dataserver_free_bytes{instance="h1:9101"}'
        values: "2+0x30"
      - series: 'mendfs_dataserver_size_bytes{instance="h1:9101"}'
        values: "100+0x30"
      - series: 'mendfs_metaserver_nearly_full_dataservers{instance="h1:1111"}'
        values: "0+0x10 1+0x19"
      - series: 'mendfs_metaserver_nearly_full_dataservers{instance="other:1111"}'
        values: "0+0x30"
      - series: 'mendfs_metaserver_trash_bytes{instance="other:1111"}'
        values: "1000+0x30"
    promql_expr_test:
      - expr: count(ALERTS{alertname="MendfsDiskFull"})
        eval_time: 10m
      - expr: count(ALERTS{alertname="MendfsDiskFull", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: "{}", value: 1 }]
