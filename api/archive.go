package api

import "path"

// An Archive copies files out of or into a task, as an [Exec] without a command. The image needs no program for that. Release 0.4.0 and
// earlier ones refuse it.
type Archive struct {
	Action ArchiveAction `json:"action"` // stat, get or put
	Path   string        `json:"path"`   // an absolute path in the task
}

// An ArchiveAction says what an [Archive] does.
type ArchiveAction string

// The actions of an [Archive]. Only ArchivePut follows a symbolic link at the end of the path. ArchiveGet leaves out the secrets of the
// task, and names each in a line on stderr.
const (
	ArchiveStat ArchiveAction = "stat" // the output is a [FileStat] as JSON
	ArchiveGet  ArchiveAction = "get"  // the output is a tar archive, whose names begin with the last part of the path
	ArchivePut  ArchiveAction = "put"  // stdin is a tar archive, which is extracted in the directory at the path
)

// A FileStat says what a task has at a path.
type FileStat struct {
	Exists bool   `json:"exists"`
	IsDir  bool   `json:"is_dir,omitempty"`
	Link   string `json:"link,omitempty"` // of a symbolic link: the absolute path to which it leads in the end
}

// validateArchive adds to bad what is wrong with e, which has an Archive.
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
