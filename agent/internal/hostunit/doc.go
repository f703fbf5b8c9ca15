// Package hostunit gives muster's transient units their place in the shutdown of the host. systemd then stops the agent,
// the Hook, the instances, the processes net, ingress and tunnel, and last the network and the disks. All of that is
// only ordering: no unit's stop makes another one stop.
package hostunit
