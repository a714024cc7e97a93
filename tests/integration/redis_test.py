"""Dataservers that keep their blocks in Debian's redis-server, which each test starts for itself."""

import os
import re
import signal
import subprocess
import time

import cluster
from cluster import Scenario, eventually
from disks_test import MIB, block_of, fill, is_filled, taken_by
from installed_settings import BLOCK_SIZE
from processes import DEADLINE, Process

DURABLE = ("--appendonly", "yes", "--appendfsync", "always")
SLOW_REWRITES = "CONFIG SET rdb-key-save-delay 100000000"
UNUSED_STRIPE_SETS_END_WITHIN = 12  # seconds
OFF_AND_ON = ("CONFIG SET appendonly no", "CONFIG SET appendonly yes")
WRITER = """
import subprocess
file = os.open({path!r}, os.O_WRONLY | os.O_CREAT | os.O_SYNC)
os.write(file, b"before")
say("before")
subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", "{port}"], stdout=subprocess.DEVNULL, text=True,
               input="\\n".join(["MULTI", *{commands!r}, "EXEC", ""]))
os.write(file, b"after")
say("after")
"""


class Redis(Process):
    def __init__(self, system, options):
        self.port = system.ports.take()
        directory = system.directory / f"redis{self.port}"
        directory.mkdir()
        super().__init__("redis", ["redis-server", "--bind", "127.0.0.1", "--port", self.port, "--dir", directory,
                                   "--save", "", *options], directory / "log", directory)

    def start(self):
        super().start()
        eventually(lambda: self.ask("DBSIZE").isdigit(), "Redis answers")

    def ask(self, *words):
        return subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", str(self.port), *map(str, words)],
                              capture_output=True, text=True, timeout=DEADLINE).stdout.strip()

    def at_once(self, *commands):
        subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", str(self.port)], stdout=subprocess.DEVNULL, text=True,
                       input="\n".join(["MULTI", *commands, "EXEC\n"]), timeout=DEADLINE, check=True)

    def used(self):
        return int(re.search(r"used_memory:(\d+)", self.ask("INFO", "memory"))[1])

    def options(self, size="64M"):
        return ["--redis", f"127.0.0.1:{self.port}", "--max-size", size]


class InRedis(Scenario):
    def setUp(self):
        self.system = self.cluster(dataservers=2, start=False)
        self.server = self.system.dataserver(0)
        self.plain = list(self.server.command)

    def redis(self, *options):
        redis = Redis(self.system, options)
        self.addCleanup(redis.kill)
        redis.start()
        return redis

    def mount(self):
        self.system.restart_servers()
        self.system.mount()
        return self.system.mnt / "file"

    def said_with(self, *options):
        return self.refusal([*self.plain, *options])[1]

    def has_a_mebibyte(self, server):
        return int(server.rpc.node.status()["blocks"]) == MIB // BLOCK_SIZE and self.system.is_whole()

    def test_two_dataservers_share_a_redis_and_outlive_its_restart(self):
        redis = self.redis(*DURABLE)
        for server in self.system.dataservers:
            server.command += redis.options()
        file = self.mount()
        content = b"".join(block_of(number) for number in range(4)) + b"end"
        file.write_bytes(content)
        self.assertGreater(redis.used(), 8 * MIB)
        self.assertLess(taken_by(self.server.store), MIB)
        redis.kill()
        for server in self.system.dataservers:
            self.assertEqual(server.wait(), 1)
            self.assertIn("is gone", server.last_words(1))
        self.assertIn("there is no Redis", self.said_with(*redis.options()))
        self.assertIn("start the Redis that has them", self.said_with(*self.redis(*DURABLE).options()))
        self.assertIn(f"start it with --redis 127.0.0.1:{redis.port}", self.said_with())
        redis.start()
        # The index is all that the directory has.
        self.system.dataserver(1).wipe()
        self.system.restart_servers()
        self.assertEqual(self.system.mount().path.joinpath("file").read_bytes(), content)
        for server in self.system.dataservers:
            self.assertEqual(server.rpc.events.list(), [])
        self.assertIn("another dataserver uses the keys", self.refusal(
            [word.replace("datastore0", "other") for word in self.server.command])[1])

    def test_the_restart_of_a_volatile_redis_is_a_wiped_disk(self):
        redis = self.redis()
        self.assertIn("--volatile", self.said_with(*redis.options()))
        self.server.command += [*redis.options(), "--volatile"]
        file = self.mount()
        file.write_bytes(block_of(1))
        self.server.restart()
        eventually(lambda: self.has_a_mebibyte(self.server), "it serves again")
        self.assertEqual(self.server.rpc.events.list(), [], "its own restart loses nothing")
        for from_dump in (False, True):
            generation = self.server.rpc.node.identity()["generation"]
            if from_dump:
                self.assertEqual(redis.ask("SAVE"), "OK")
            redis.kill()
            self.server.wait()
            self.server.kill()
            redis.start()
            self.server.start()
            self.assertNotEqual(self.server.rpc.node.identity()["generation"], generation)
            eventually(lambda: self.has_a_mebibyte(self.server), "it is rebuilt")
            self.assertEqual([event["what"] for event in self.server.rpc.events.list()], ["emptied"])
        self.system.dataserver(1).kill()
        self.assertEqual(self.system.mount().path.joinpath("file").read_bytes(), block_of(1))

    def test_volatile_does_not_wipe_a_store_that_was_durable(self):
        redis = self.redis(*DURABLE)
        self.server.command += redis.options()
        self.server.start()
        self.server.kill()
        redis.kill()
        redis.start()
        redis.ask("CONFIG", "SET", "appendfsync", "everysec")
        self.assertIn("would wipe the blocks", self.said_with(*redis.options(), "--volatile"))

    def test_a_redis_that_evicts_keys_is_refused_also_later(self):
        redis = self.redis(*DURABLE, "--maxmemory-policy", "allkeys-lru")
        self.assertIn("noeviction", self.said_with(*redis.options()))
        redis.ask("CONFIG", "SET", "maxmemory-policy", "noeviction")
        self.server.command += redis.options()
        self.server.start()
        redis.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        self.assertEqual(self.server.wait(), 1)
        self.assertIn("noeviction", self.server.last_words(1))

    def durable_redis(self):
        redis = self.redis(*DURABLE)
        # It ends the process of a rewrite.
        self.addCleanup(redis.ask, "CONFIG", "SET", "appendonly", "no")
        self.server.command += redis.options()
        return redis

    def assert_no_sync_after(self, commands, said):
        redis = self.durable_redis()
        writer = self.user(self.system, WRITER.format(path=str(self.mount()), port=redis.port, commands=commands))
        self.assertEqual(self.server.wait(), 1)
        self.assertIn(said, self.server.last_words(1))
        self.assertEqual(writer.said(), ["before"])

    def test_nothing_is_acknowledged_after_a_flushall(self):
        self.assert_no_sync_after(["FLUSHALL"], "has been emptied")

    def test_nothing_is_acknowledged_once_redis_syncs_less(self):
        self.assert_no_sync_after(["CONFIG SET appendfsync everysec"], "does not sync each write")

    def test_nothing_is_acknowledged_during_the_first_rewrite(self):
        self.assert_no_sync_after([SLOW_REWRITES, *OFF_AND_ON], "may sync nothing meanwhile")

    def test_keys_that_were_evicted_between_two_looks_are_noticed(self):
        redis = self.durable_redis()
        self.server.start()
        self.server.signal(signal.SIGSTOP)
        redis.ask("SETEX", "other", 1000, "x")
        redis.ask("CONFIG", "SET", "maxmemory-policy", "volatile-lru", "maxmemory", 1)
        eventually(lambda: redis.ask("EXISTS", "other") == "0", "it is evicted")
        redis.ask("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", 0)
        self.server.signal(signal.SIGCONT)
        self.assertEqual(self.server.wait(), 1)
        self.assertIn("has evicted keys", self.server.last_words(1))

    def test_a_start_waits_for_the_first_rewrite_and_later_ones_stop_nothing(self):
        redis = self.durable_redis()
        redis.at_once("SET other x", SLOW_REWRITES, *OFF_AND_ON)
        self.server.start(wait=False)
        eventually(lambda: "to write its append-only file" in self.server.last_words(), "it waits")
        self.assertEqual(redis.ask("KEYS", "mendfs:*"), "")
        redis.at_once("CONFIG SET rdb-key-save-delay 0", *OFF_AND_ON)
        eventually(self.server.healthy, "it starts")
        self.system.metaserver.start()
        self.system.dataserver(1).start()
        with open(self.system.mount().path / "file", "wb", buffering=0) as file:
            for command in (SLOW_REWRITES, "BGREWRITEAOF", "CONFIG SET maxmemory 1gb"):
                redis.ask(*command.split())
                file.write(b"x")
                os.fsync(file.fileno())
        self.assertIn("aof_rewrite_in_progress:1", redis.ask("INFO"))
        self.assertTrue(self.server.alive())

    def test_a_directory_with_blocks_is_not_taken_for_redis(self):
        self.server.start()
        self.server.kill()
        self.assertIn("has blocks of its own", self.said_with(*self.redis(*DURABLE).options()))

    def test_a_full_redis_refuses_writes_and_frees_what_is_deleted(self):
        redis = self.redis("--maxmemory", "48mb")
        size = re.search(r"or pass --max-size (\w+)", self.said_with(*redis.options("512M"), "--volatile"))[1]
        self.server.command += [*redis.options(size), "--volatile"]
        file = self.mount()
        # Somebody else's, so that Redis is full before the store is.
        redis.ask("SETRANGE", "ballast", 16 * MIB, "x")
        fill(file)
        self.assertGreater(file.stat().st_size, 8 * MIB)
        # A dataserver cannot record the end of a stripe set in a full Redis, and serves no reads until it has.
        time.sleep(UNUSED_STRIPE_SETS_END_WITHIN)
        self.system.dataserver(1).kill()
        redis.ask("CONFIG", "SET", "maxmemory", "8mb")
        self.assertTrue(is_filled(self.system.mount().path / "file"))
        redis.ask("CONFIG", "SET", "maxmemory", "48mb")
        self.system.dataserver(1).start()
        file.unlink()
        self.system.empty_trash()
        eventually(lambda: redis.used() < 26 * MIB, "what was deleted is gone from Redis")
        self.assertEqual(redis.ask("STRLEN", "ballast"), str(16 * MIB + 1))


if __name__ == "__main__":
    cluster.main()
