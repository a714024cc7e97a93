"""MooseFS and SeaweedFS with 4 data servers and two copies. Their ports are fixed, so call network.isolate() first."""

import os
import pathlib
import socket
import subprocess
import tempfile

from network import SERVERS
from system import DATASERVERS, System, fetch, require, when_ready


class MooseFs(System):
    mount_options: tuple[str, ...] = ()

    def start(self) -> None:
        master = self.folder("master")
        (master / "metadata.mfs").write_text("MFSM NEW")
        (master / "exports").write_text("* / rw,alldirs,maproot=0,ignoregid\n")
        self.serve("mfsmaster", master, EXPORTS_FILENAME=master / "exports")
        when_ready(lambda: socket.create_connection((SERVERS, 9421)).close())
        disks = self.stores()
        for number, disk in enumerate(disks):
            folder = self.folder(f"chunkserver{number}")
            (folder / "disks").write_text(f"{disk}\n")
            self.serve("mfschunkserver", folder, HDD_CONF_FILENAME=folder / "disks", HDD_LEAVE_SPACE_DEFAULT="64MiB",
                       MASTER_HOST=SERVERS, BIND_HOST=SERVERS, CSSERV_LISTEN_PORT=9430 + number)
        self.spawn("mount", *self.link.enter, "mfsmount", "-f", "-H", SERVERS, *self.mount_options, self.mount)
        when_ready(lambda: require(os.path.ismount(self.mount), "MooseFS is not mounted"))
        # By default, deleted files keep their space for a day.
        for setting in (("mfssetgoal", "2"), ("mfssettrashtime", "0")):
            subprocess.run([*self.link.enter, *setting, self.mount], check=True, stdout=subprocess.DEVNULL)

        def write_to_all() -> None:
            write_a_file(self.mount, 4096)
            require(all(any(disk.glob("*/chunk_*")) for disk in disks), "a chunkserver of MooseFS gets no chunks")

        when_ready(write_to_all)

    def stores(self) -> list[pathlib.Path]:
        """Each of these folders gets a chunkserver."""
        return [self.folder(f"disk{number}") for number in range(DATASERVERS)]

    def serve(self, program: str, folder: pathlib.Path, **settings: object) -> None:
        settings.update(DATA_PATH=folder, WORKING_USER="root", WORKING_GROUP="root")
        (folder / "settings").write_text("".join(f"{name} = {value}\n" for name, value in settings.items()))
        self.spawn(program, program, "-f", "-c", str(folder / "settings"))


class SeaweedFs(System):
    def start(self) -> None:
        start_weed_servers(self, "weed", 1024)
        # With its cache on the client's disk, cold reads would be local ones.
        self.spawn("mount", *self.link.enter, "weed", "-logtostderr", "mount", f"-filer={self.link.host}:8888",
                   f"-dir={self.mount}", f"-cacheDir={self.folder('cache')}", "-cacheCapacityMB=0", "-replication=001",
                   f"-localSocket={self.directory}/mount.sock")
        when_ready(lambda: require(os.path.ismount(self.mount), "SeaweedFS is not mounted"))
        # A new master makes most of its volumes only after some 15 s. Until then, writes wait or fail.
        when_ready(lambda: write_a_file(self.mount, 32 << 20))


def start_weed_servers(system: System, program: str, volume_mib: int, *filer_options: str) -> None:
    """Starts a master, the volume servers and a filer. They end with `system`."""
    host = system.link.host
    master = f"{host}:9333"

    def serve(kind: str, *options: str) -> None:
        system.spawn(kind, program, "-logtostderr", kind, f"-ip={host}", *options)

    serve("master", f"-mdir={system.folder('master')}", "-peers=none", "-telemetry=false", "-defaultReplication=001",
          f"-volumeSizeLimitMB={volume_mib}")
    for number in range(DATASERVERS):
        serve("volume", f"-dir={system.folder(f'volume{number}')}", f"-port={8080 + number}", f"-master={master}",
              "-max=40", "-preStopSeconds=0")
    when_ready(lambda: require(fetch(f"http://{master}/dir/status").count(b'"Url"') == DATASERVERS,
                               "a volume server of SeaweedFS is missing"))
    serve("filer", f"-defaultStoreDir={system.folder('filer')}", f"-master={master}",
          f"-localSocket={system.directory}/filer.sock", *filer_options)
    when_ready(lambda: fetch(f"http://{host}:8888/"))


def write_a_file(folder: str, size: int) -> None:
    with tempfile.NamedTemporaryFile(dir=folder, buffering=0, delete=False) as file:
        file.write(os.urandom(size))
        os.fsync(file.fileno())
