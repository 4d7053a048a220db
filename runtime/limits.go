package runtime

// LimitDriver is a Driver whose engine may start a task without the limits that it asks for.
type LimitDriver interface {
	Driver
	// DropsMemoryLimits reports whether the engine ignores limits of memory, since its kernel gives it no cgroup for that. It is false
	// until Check has succeeded.
	DropsMemoryLimits() bool
}
