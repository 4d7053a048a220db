package reason

// What a node lacks because of its kind of host.
const (
	NoTaskNetwork      Code = "no task network: %s"
	NoTaskNetworkAlert Code = "node %s has no task network, so service names, domains and ingress ports do not work for its containers: %s"
	NodeLacksNetwork   Code = "runs on node %s, which has no task network"
	UpdateLacksNetwork Code = "cannot take over the ports of the old task, because its node has no task network"
	TaskLacksNetwork   Code = "%s is running but cannot be reached, because node %s has no task network"
	TaskOffNetwork     Code = "%s was started without a task network; to connect it, run: orch restart %s"
	LoginLacksNetwork  Code = "%s rejects all requests: its login service %s runs on node %s, which has no task network"
	StartedOffNetwork  Code = "tasks of %s started while node %s had no task network, so service names, domains and ingress ports " +
		"do not work for them. Restart these jobs"

	OverCapacity Code = "the tasks on node %s reserve %s, but its capacity is %s. They keep running, but their next update may not fit: " +
		"move tasks to other nodes, or lower their reservations"
)
