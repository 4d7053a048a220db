package runtime

// SnapDriver is a Driver whose engine may have been installed from snap. AppArmor lets such an engine run no program with
// no-new-privileges, which tasks have, and the engine does not see the agent's data directory.
type SnapDriver interface {
	Driver
	// FromSnap reports whether the engine was installed from snap. It is false until Check has succeeded.
	FromSnap() bool
}
