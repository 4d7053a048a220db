// Package lab runs clusters of real nodes on the local host and injects faults, for tests and for orch lab.
//
// A [Lab] is a cluster on the loopback interface. Each node has a directory and three ports;
// tasks run as processes or as containers. [Lab.KillHost] kills an agent together with its
// tasks, and [Lab.UnplugHosts] also silences the host. On request each node has a network of
// its own, whose links can be cut ([Lab.Cut]), or a disk of its own, which can fill up or
// fail ([Lab.FillDisk], [Lab.FailDisk]). With [Config.Places] the nodes are public servers and machines
// behind NAT, on an [Internet] of the lab's own.
//
// A lab treats a node as a black box. [Lab.CheckJob] compares the API's responses with the process table and the docker engines. A lab
// signals only processes that it owns: agents whose command line names a data directory in the lab, processes whose environment names an
// attempt in it, and containers whose label names a lock file in it. [Lab.Close] leaves nothing of the lab behind, or returns an error.
package lab
