package runtime

// A Detacher is a driver, or a socket of a [Gateway], that a process can leave to the next agent without ending.
type Detacher interface {
	// Detach does to it what the end of this process would. It must not be used afterwards.
	Detach() error
}
