# Alert rules for Prometheus. alerts_test.yml tests them: promtool test rules alerts_test.yml
# Only the leader has the figures of the filesystem. A rule that waits for minutes drops their `instance` and bridges the
# election. Otherwise each new leader would begin the wait again.
groups:
  - name: mendfs
    rules:
      - alert: MendfsNotWell
        expr: min without (instance) (last_over_time(mendfs_metaserver_all_is_well[2m])) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Not all is well with the filesystem
          description: "`mend status` says what is wrong, and what to do."

      - alert: MendfsFilesUnreadable
        expr: mendfs_metaserver_unreadable_files > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} files cannot be read"
          description: "`mend damaged` lists them. Bring back the servers that are offline, or restore from a backup."

      - alert: MendfsMetaserverDown
        expr: up{job="mendfs", part="metaserver"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The metaserver {{ $labels.instance }} does not answer
          description: Start it again. The filesystem is unavailable without its only metaserver, or without the majority of a metaserver group.

      - alert: MendfsScrapeFails
        expr: up{job="mendfs", part!="metaserver"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus cannot scrape the {{ $labels.part }} {{ $labels.instance }}
          description: No alert about it can fire, such as that of a full disk. Check that it runs, and that Prometheus reaches its port.

      - alert: MendfsDataserverDown
        expr: mendfs_metaserver_dataserver_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Dataserver {{ $labels.slot }} ({{ $labels.address }}) is offline
          description: Its blocks have one copy less, and writes to them may wait. Restart its service. If the disk is dead, mount a new one in its place first.

      - alert: MendfsCopiesShareHost
        expr: max without (instance) (last_over_time(mendfs_metaserver_ranges_sharing_a_host[2m])) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Copies of some blocks share a host
          description: "`mend status` names the host. If the other hosts have no space for them, add a disk there."

      - alert: MendfsBlocksNotMended
        expr: increase(mendfs_dataserver_corrupt_blocks_unrepairable_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: The dataserver {{ $labels.instance }} has damaged blocks without another good copy
          description: "`mend events` names the files. Bring back the servers that are offline, or restore from a backup."

      - alert: MendfsManyBlocksDamaged
        expr: increase(mendfs_dataserver_corrupt_blocks_detected_total[1h]) > 100
        labels: { severity: warning }
        annotations:
          summary: The dataserver {{ $labels.instance }} finds many damaged blocks
          description: They are repaired, but the disk may be dying. Look at its SMART values.

      - alert: MendfsWritesWait
        expr: mendfs_dataserver_blocked_ops > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Writes at {{ $labels.instance }} wait for another dataserver
          description: "`mend status` says for which one."

      # The trash may fill a disk, and is purged when the space is needed. Only the leader can tell that from a disk
      # that files have filled.
      - alert: MendfsDiskFull
        expr: >-
          mendfs_dataserver_free_bytes / mendfs_dataserver_size_bytes < 0.1
          and on () last_over_time(mendfs_metaserver_nearly_full_dataservers[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full
          description: When it is full, writes to its blocks get ENOSPC. Delete files, or add a dataserver.

      - alert: MendfsTrashShort
        expr: max without (instance) (last_over_time(mendfs_metaserver_trash_is_short[2m])) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Files are purged from the trash early
          description: Deleted files were purged early because their space was needed. Delete files, or add a dataserver.

      - alert: MendfsNoRescueCopy
        expr: mendfs_metaserver_rescue_behind_seconds >= 600
        labels: { severity: warning }
        annotations:
          summary: No dataserver has a current metadata backup
          description: "`mend status` says why."

      - alert: MendfsMirrorLate
        expr: mendfs_metaserver_mirror_late == 1
        labels: { severity: warning }
        annotations:
          summary: The mirror in {{ $labels.path }} has missed two runs
          description: Run its `mend mirror` by hand, which says why.

      - alert: MendfsMirrorLacksFiles
        expr: mendfs_metaserver_mirror_lacks_files == 1
        labels: { severity: warning }
        annotations:
          summary: The newest snapshot that {{ $labels.path }} has received lacks files
          description: Its source could not read them. `mend damaged` lists them there.

      - alert: MendfsJobWaits
        expr: mendfs_metaserver_job_waiting_seconds > 3600
        labels: { severity: warning }
        annotations:
          summary: The job {{ $labels.name }} has waited for over an hour
          description: "`mend status` says why."

      - alert: MendfsReadOnly
        expr: max without (instance) (mendfs_metaserver_is_leader) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No metaserver takes changes
          description: "`mend status` says why."

      - alert: MendfsNotScrubbed
        expr: mendfs_dataserver_scrub_age_seconds > mendfs_dataserver_scrub_every_seconds + 604800
        labels: { severity: warning }
        annotations:
          summary: The dataserver {{ $labels.instance }} is over a week late with its scrub
          description: "Start one with `mend scrub`."

      - alert: MendfsClocksDiffer
        expr: abs(mendfs_gateway_clock_offset_seconds) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The clock of the dataserver {{ $labels.address }} differs from the metaserver's
          description: Synchronise the clocks of all machines with NTP.

      - alert: MendfsMountCutOff
        expr: mendfs_mount_server_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The mount {{ $labels.instance }} does not reach the {{ $labels.server }} ({{ $labels.address }})
          description: If the server answers others, look at the network between the two.

      - alert: MendfsMountFails
        expr: increase(mendfs_mount_failed_calls_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Programs on the mount {{ $labels.instance }} get EIO or ENOSPC
          description: The log of the mount says which files, and why.
