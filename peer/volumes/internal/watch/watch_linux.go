package watch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	changes = unix.FAN_MODIFY | unix.FAN_CLOSE_WRITE | unix.FAN_ATTRIB | unix.FAN_CREATE | unix.FAN_DELETE | unix.FAN_MOVE | unix.FAN_ONDIR
	// maxEventBytes limits the events that a Watcher reads in its lifetime. It ends a Collect that cannot keep up with the writers.
	maxEventBytes = 8 << 20
)

// Watcher collects what changes on a file system. It is not safe for concurrent use.
type Watcher struct {
	events int      // the file descriptor of the fanotify group
	on     *os.File // a directory on the watched file system, for resolving handles
	buf    []byte
	read   int             // bytes of events read so far
	known  map[handle]File // resolved handles; the zero File for a deleted inode
	report Report
	err    error
}

// Start begins to watch the file system that root is on. The caller must call Close.
func Start(root *os.Root) (*Watcher, error) {
	on, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	const flags = unix.FAN_CLASS_NOTIF | unix.FAN_CLOEXEC | unix.FAN_NONBLOCK | unix.FAN_REPORT_FID | unix.FAN_REPORT_DFID_NAME
	events, err := unix.FanotifyInit(flags, unix.O_RDONLY)
	if err != nil {
		_ = on.Close()
		return nil, os.NewSyscallError("fanotify_init", err)
	}
	w := &Watcher{
		events: events, on: on, buf: make([]byte, 64<<10), known: map[handle]File{},
		report: Report{map[File]bool{}, map[Name]bool{}},
	}
	if err := unix.FanotifyMark(events, unix.FAN_MARK_ADD|unix.FAN_MARK_FILESYSTEM, changes, int(on.Fd()), "."); err != nil {
		w.Close()
		return nil, os.NewSyscallError("fanotify_mark", err)
	}
	return w, nil
}

// Close ends the watch. It takes the kernel some milliseconds.
func (w *Watcher) Close() { _, _ = unix.Close(w.events), w.on.Close() }

// Report returns all that has been collected since Start. It is complete only if Collect has not failed.
func (w *Watcher) Report() *Report { return &w.report }

// Collect adds to the report what has changed since the last call. After an error, such as [ErrOverflow], each call fails.
func (w *Watcher) Collect() error {
	for w.err == nil {
		n, err := unix.Read(w.events, w.buf)
		w.read += max(n, 0)
		switch {
		case errors.Is(err, unix.EAGAIN):
			return nil
		case errors.Is(err, unix.EINTR):
		case err != nil:
			w.err = fmt.Errorf("read the events of fanotify: %w", err)
		case w.read > maxEventBytes:
			w.err = ErrOverflow
		default:
			w.err = decode(w.buf[:n], w.add)
		}
	}
	return w.err
}

// add adds the inode of a handle to the report. Unless base is empty, the inode is a directory, and its entry base is added too.
func (w *Watcher) add(h handle, base string) error {
	f, ok := w.known[h]
	if !ok {
		var err error
		f, err = w.resolve(h)
		if err != nil {
			return err
		}
		w.known[h] = f
	}
	if f == (File{}) {
		return nil
	}
	w.report.Files[f] = true
	if base != "" && base != "." {
		w.report.Names[Name{f, base}] = true
	}
	return nil
}

// resolve returns the inode that a handle stands for, or the zero File if that has been deleted.
func (w *Watcher) resolve(h handle) (File, error) {
	fd, err := unix.OpenByHandleAt(int(w.on.Fd()), unix.NewFileHandle(h.kind, []byte(h.bytes)), unix.O_PATH|unix.O_CLOEXEC)
	if errors.Is(err, unix.ESTALE) || errors.Is(err, unix.ENOENT) {
		return File{}, nil
	}
	if err != nil {
		return File{}, os.NewSyscallError("open_by_handle_at", err)
	}
	defer unix.Close(fd)
	return identify(fd, "")
}

// identify returns the inode that name in dir refers to. It does not contact the server of a network file system, which may be down.
func identify(dir int, name string) (File, error) {
	var st unix.Statx_t
	err := unix.Statx(dir, name, unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_INO, &st)
	return File{unix.Mkdev(st.Dev_major, st.Dev_minor), st.Ino}, os.NewSyscallError("statx", err)
}

// handle is a struct file_handle of open_by_handle_at(2).
type handle struct {
	kind  int32
	bytes string
}

var errMalformed = errors.New("malformed fanotify event")

// decode parses a buffer of fanotify(7) events, and calls add with each file handle and the name that comes with it, if any.
func decode(events []byte, add func(h handle, base string) error) error {
	const head = 24 // bytes of a struct fanotify_event_metadata
	order := binary.NativeEndian
	for len(events) > 0 {
		if len(events) < head || events[4] != unix.FANOTIFY_METADATA_VERSION {
			return errMalformed
		}
		end := int(order.Uint32(events))
		records := int(order.Uint16(events[6:]))
		if records < head || end < records || end > len(events) {
			return errMalformed
		}
		if order.Uint64(events[8:])&unix.FAN_Q_OVERFLOW != 0 {
			return ErrOverflow
		}
		if err := decodeRecords(events[records:end], add); err != nil {
			return err
		}
		events = events[end:]
	}
	return nil
}

// decodeRecords parses the info records of one event, each a struct fanotify_event_info_fid, and calls add as decode does.
func decodeRecords(records []byte, add func(h handle, base string) error) error {
	const head = 20 // bytes: type and length, the ID of the file system, and length and type of the handle
	order := binary.NativeEndian
	for len(records) > 0 {
		if len(records) < head {
			return errMalformed
		}
		end := int(order.Uint16(records[2:]))
		size := int(order.Uint32(records[12:]))
		if size <= 0 || size > end-head || end > len(records) {
			return errMalformed
		}
		h := handle{int32(order.Uint32(records[16:])), string(records[head : head+size])}
		base := ""
		if records[0] == unix.FAN_EVENT_INFO_TYPE_DFID_NAME {
			base, _, _ = strings.Cut(string(records[head+size:end]), "\x00")
		}
		if err := add(h, base); err != nil {
			return err
		}
		records = records[end:]
	}
	return nil
}
