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
	events    int      // the file descriptor of the fanotify group
	dir       *os.File // a directory on the watched file system, for resolving handles
	buf       []byte
	bytesRead int             // bytes of events read so far
	resolved  map[handle]File // resolved handles; the zero File for a deleted inode
	report    Report
	err       error
}

// Start begins to watch the file system that root is on. The caller must call Close.
func Start(root *os.Root) (*Watcher, error) {
	dir, err := root.Open(".")
	if err != nil {
		return nil, err
	}

	const initFlags = unix.FAN_CLASS_NOTIF | unix.FAN_CLOEXEC | unix.FAN_NONBLOCK |
		unix.FAN_REPORT_FID | unix.FAN_REPORT_DFID_NAME
	events, err := unix.FanotifyInit(initFlags, unix.O_RDONLY)
	if err != nil {
		_ = dir.Close()
		return nil, os.NewSyscallError("fanotify_init", err)
	}
	watcher := &Watcher{
		events:   events,
		dir:      dir,
		buf:      make([]byte, 64<<10),
		resolved: map[handle]File{},
		report:   Report{Files: map[File]bool{}, Names: map[Name]bool{}},
	}

	const markFlags = unix.FAN_MARK_ADD | unix.FAN_MARK_FILESYSTEM
	if err := unix.FanotifyMark(events, markFlags, changes, int(dir.Fd()), "."); err != nil {
		watcher.Close()
		return nil, os.NewSyscallError("fanotify_mark", err)
	}
	return watcher, nil
}

// Close ends the watch. It takes the kernel some milliseconds.
func (w *Watcher) Close() {
	_ = unix.Close(w.events)
	_ = w.dir.Close()
}

// Report returns all that has been collected since Start. It is complete only if Collect has not failed.
func (w *Watcher) Report() *Report { return &w.report }

// Collect adds to the report what has changed since the last call. After an error, such as [ErrOverflow], each call fails.
func (w *Watcher) Collect() error {
	if w.err == nil {
		w.err = w.readEvents()
	}
	return w.err
}

// readEvents adds the queued events to the report, until the kernel's queue is empty.
func (w *Watcher) readEvents() error {
	for {
		n, err := unix.Read(w.events, w.buf)
		if errors.Is(err, unix.EAGAIN) {
			return nil
		}
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return fmt.Errorf("cannot read fanotify events: %w", err)
		}

		w.bytesRead += n
		if w.bytesRead > maxEventBytes {
			return ErrOverflow
		}
		if err := decode(w.buf[:n], w.add); err != nil {
			return err
		}
	}
}

// add records one fanotify event in the report. h identifies the changed file or directory, and base is the changed entry
// of that directory, if any.
func (w *Watcher) add(h handle, base string) error {
	file, cached := w.resolved[h]
	if !cached {
		var err error
		file, err = w.resolve(h)
		if err != nil {
			return err
		}
		w.resolved[h] = file
	}
	if file == (File{}) { // the inode has been deleted
		return nil
	}

	w.report.Files[file] = true
	if base != "" && base != "." {
		w.report.Names[Name{Dir: file, Base: base}] = true
	}
	return nil
}

// resolve returns the inode that a handle stands for, or the zero File if that has been deleted.
func (w *Watcher) resolve(h handle) (File, error) {
	fd, err := unix.OpenByHandleAt(int(w.dir.Fd()), unix.NewFileHandle(h.kind, []byte(h.bytes)), unix.O_PATH|unix.O_CLOEXEC)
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

// The layout of a struct fanotify_event_metadata, in bytes.
const (
	eventLenOffset         = 0
	eventVersionOffset     = 4
	eventMetadataLenOffset = 6
	eventMaskOffset        = 8
	eventHeaderSize        = 24
)

// The layout of a struct fanotify_event_info_fid, in bytes. The header is followed by the handle and an optional name.
const (
	recordTypeOffset       = 0
	recordLenOffset        = 2
	recordHandleLenOffset  = 12
	recordHandleTypeOffset = 16
	recordHeaderSize       = 20
)

// decode parses a buffer of fanotify(7) events, and calls add with each file handle and the name that comes with it, if any.
func decode(events []byte, add func(h handle, base string) error) error {
	for len(events) > 0 {
		if len(events) < eventHeaderSize {
			return errMalformed
		}
		if events[eventVersionOffset] != unix.FANOTIFY_METADATA_VERSION {
			return errMalformed
		}

		eventLen := int(binary.NativeEndian.Uint32(events[eventLenOffset:]))
		if eventLen > len(events) {
			return errMalformed
		}
		metadataLen := int(binary.NativeEndian.Uint16(events[eventMetadataLenOffset:]))
		if metadataLen < eventHeaderSize || metadataLen > eventLen {
			return errMalformed
		}
		mask := binary.NativeEndian.Uint64(events[eventMaskOffset:])
		if mask&unix.FAN_Q_OVERFLOW != 0 {
			return ErrOverflow
		}

		if err := decodeRecords(events[metadataLen:eventLen], add); err != nil {
			return err
		}
		events = events[eventLen:]
	}
	return nil
}

// decodeRecords parses the info records of one event, and calls add with the file handle and the name in each.
func decodeRecords(records []byte, add func(h handle, base string) error) error {
	for len(records) > 0 {
		if len(records) < recordHeaderSize {
			return errMalformed
		}
		recordLen := int(binary.NativeEndian.Uint16(records[recordLenOffset:]))
		if recordLen < recordHeaderSize || recordLen > len(records) {
			return errMalformed
		}

		fileHandle, base, err := parseRecord(records[:recordLen])
		if err != nil {
			return err
		}
		if err := add(fileHandle, base); err != nil {
			return err
		}
		records = records[recordLen:]
	}
	return nil
}

// parseRecord returns the file handle in one info record, and the name that follows the handle, if any.
func parseRecord(record []byte) (handle, string, error) {
	payload := record[recordHeaderSize:]
	handleLen := int(binary.NativeEndian.Uint32(record[recordHandleLenOffset:]))
	if handleLen <= 0 || handleLen > len(payload) {
		return handle{}, "", errMalformed
	}

	fileHandle := handle{
		kind:  int32(binary.NativeEndian.Uint32(record[recordHandleTypeOffset:])),
		bytes: string(payload[:handleLen]),
	}
	if record[recordTypeOffset] != unix.FAN_EVENT_INFO_TYPE_DFID_NAME {
		return fileHandle, "", nil
	}

	base, _, _ := strings.Cut(string(payload[handleLen:]), "\x00")
	return fileHandle, base, nil
}
