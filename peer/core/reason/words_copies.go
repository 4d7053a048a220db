package reason

// CopiesAreReadOnly follows the exit of a task that may have failed to write to a file of its Compose project.
const CopiesAreReadOnly Code = "%s (copied files are read-only: %s. If the task writes to one, mount its directory to keep the changes, " +
	"or add the file to x-orch-scratch to discard them)"
