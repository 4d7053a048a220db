package api

import "path"

// An Archive is a request to copy files to or from a task. It is sent in an [Exec] without a command, and requires no tools in the image.
type Archive struct {
	Action ArchiveAction `json:"action"` // stat, get or put
	Path   string        `json:"path"`   // an absolute path in the task
}

// An ArchiveAction is the operation that an [Archive] performs.
type ArchiveAction string

// Values of [ArchiveAction]. Only ArchivePut follows a symbolic link in the last path element. ArchiveGet skips the task's secrets, and
// prints a line to stderr for each one.
const (
	ArchiveStat ArchiveAction = "stat" // the output is a [FileStat] as JSON
	ArchiveGet  ArchiveAction = "get"  // the output is a tar archive whose entry names begin with the last path element
	ArchivePut  ArchiveAction = "put"  // stdin is a tar archive, which is extracted into the directory at the path
)

// A FileStat describes a path in a task's file system.
type FileStat struct {
	Exists bool   `json:"exists"`
	IsDir  bool   `json:"is_dir,omitempty"`
	Link   string `json:"link,omitempty"` // for a symbolic link, the absolute path of its final target
}

// validateArchive adds the validation errors of e to bad. e.Archive must not be nil.
func (e Exec) validateArchive(bad *fieldErrors) {
	a := e.Archive
	runs := len(e.Command) > 0 || e.Main || e.Detach || e.TTY || e.Privileged
	if runs || len(e.Env) > 0 || e.User != "" || e.Workdir != "" {
		bad.add("archive", "can only be combined with stdin")
	}
	switch a.Action {
	case ArchiveStat, ArchiveGet, ArchivePut:
	default:
		bad.add("archive/action", "%.80q must be one of stat, get, put", a.Action)
	}
	if e.Stdin != (a.Action == ArchivePut) {
		bad.add("stdin", "must be set for the put action, and only for put")
	}
	if !path.IsAbs(a.Path) {
		bad.add("archive/path", "%.80q is not an absolute path", a.Path)
	}
}
