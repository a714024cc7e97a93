// The capabilities that a service gets from its unit (capabilities(7)).
#pragma once

namespace mendfs {

/// Drops CAP_NET_BIND_SERVICE from the calling thread, unless the process runs as root. Call it on the main thread once
/// all ports are open: the kernel lets a dataserver open a client's shared memory only if the client has no capability
/// that the dataserver lacks.
void give_up_low_ports();

}  // namespace mendfs
