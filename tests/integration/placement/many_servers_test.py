"""With 40 dataservers a file costs what it costs with 8, and one dead server leaves most files alone."""

import cluster
from cluster import eventually
from machines import Machines

SERVERS = 40
WIDTH = 8  # columns of a ring, at most
SIZE = 64 << 10


@cluster.original_layout
class ManyServers(Machines):
    def written_to(self):
        """Of each dataserver, how many writes it has been sent."""
        return [sum(int(call["count"]) for name, call in server.rpc.node.calls().items() if "write" in name)
                for server in self.system.dataservers]

    def test_a_file_lies_on_few_of_them(self):
        self.start([(f"h{slot // 4}", None) for slot in range(SERVERS)])
        self.wait_until_well()
        self.assertLess(len(self.mend("status").splitlines()), 2 * SERVERS)
        before = self.written_to()
        files = self.write(1, SIZE)
        self.assertIn(sum(now > then for now, then in zip(self.written_to(), before)), range(1, WIDTH + 1))

        files += self.write(99, SIZE)
        self.assertEqual(self.sharing_a_host(files, [slot // 4 for slot in range(SERVERS)]), [])
        servers_of = {path: {slot for slots in self.slots_of(path) for slot in slots} for path in files}
        shares = [sum(slot in servers for servers in servers_of.values()) / len(files) for slot in range(SERVERS)]
        self.assertGreater(min(shares), 0)
        self.assertLessEqual(max(shares), 0.4)

        dead = shares.index(max(shares))
        self.system.dataserver(dead).kill()
        spared = [str(path) for path in files if dead not in servers_of[path]]
        user = self.user(self.system, f"""
for path in {spared!r}:
    with open(path, "r+b") as file:
        file.write(bytes({SIZE}))
say("written")
""")
        eventually(lambda: user.said() == ["written"], "the files that it has nothing of take writes")


if __name__ == "__main__":
    cluster.main()
