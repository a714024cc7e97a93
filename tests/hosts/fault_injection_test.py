"""On an installed cluster, the servers refuse fault injection until the administrator turns it on."""

import host_cluster
from installed import DISKS, MNT, InstalledScenario
from processes import eventually

CURL = "curl -sS --noproxy '*'"
AS_NOBODY = "setpriv --reuid 65534 --regid 65534 --clear-groups "
IS_OFF = "fault injection is off"


def call(port, method):
    return f"{CURL} http://127.0.0.1:{port}/RPC2 -d '<methodCall><methodName>{method}</methodName><params/></methodCall>'"


class FaultInjection(InstalledScenario):
    def test_it_is_off_until_the_settings_turn_it_on(self):
        [h1] = self.machines("h1")
        h1.type("sed -i 's/^#plain/plain/' /etc/mendfs/metaserver.conf")
        h1.set_up(f"mend init {DISKS}")
        # Hosts that an earlier version has set up have no such line either.
        self.assertEqual(h1.attempt("grep ^lab /etc/mendfs/*.conf").stdout, "")
        h1.type(f"mount -t mendfs h1:/ {MNT} && echo content > {MNT}/file && sync {MNT}/file && umount {MNT}")
        self.assertIn(IS_OFF, h1.attempt("corrupt h1:2222 /file").stderr)
        for port, method in ((9100, "surfstore.crash"), (1111, "surfstore.crash"), (2222, "block.put"),
                             (2222, "block.remove"), (2222, "node.stop")):
            self.assertIn(IS_OFF, h1.type(call(port, method)), method)
        eventually(lambda: h1.attempt(f"{CURL} -f http://127.0.0.1:5000/health").returncode == 0, "the gateway listens")
        self.assertIn(IS_OFF, h1.type(f"{CURL} -X POST http://127.0.0.1:5000/api/nodes/node1/kill"))
        self.until_well(h1)
        self.assertIn("<fault>", h1.type(AS_NOBODY + call(9100, "surfstore.getfileinfomap")))

        h1.switch_off()
        h1.switch_on(first="sed -i 's/^#lab = true/lab = true/' /etc/mendfs/metaserver.conf /etc/mendfs/dataserver.conf")
        self.until_well(h1)
        h1.type("corrupt h1:2222 /file")
        self.assertNotIn("<fault>", h1.type(AS_NOBODY + call(9100, "surfstore.getfileinfomap")))
        self.assertIn("<boolean>1</boolean>", h1.type(call(9100, "surfstore.crash")))


if __name__ == "__main__":
    host_cluster.main()
