package dirsync

import (
	"errors"
	"io"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	readers          = 2
	quiescentReaders = 8 // the most readers while nobody writes, one per CPU: programs are waiting then

	minSleep = 5 * time.Millisecond // a timer would stretch a shorter sleep far beyond its length
)

// reader reads files in parallel and sends the blocks that differ from the target, for one round.
type reader struct {
	source      *Source
	quiescent   bool  // nobody writes to the tree
	quietBefore int64 // files with an earlier ctime, in ns since 1970, have no write in flight

	mu    sync.Mutex // guards the fields below, inode.trust and inode.written, and calls of send and Progress
	send  func(Step) error
	round Round
	err   error
}

// sharedFile is an open source file that several readers use.
type sharedFile struct {
	*os.File
	inode      *inode
	targetName string       // the name of the file in the target
	refs       atomic.Int32 // the reference count; the last release closes the file
}

func (o *sharedFile) release() {
	if o.refs.Add(-1) == 0 {
		_ = o.Close()
	}
}

// chunkJob is one chunk of a file that a reader has to compare with the target.
type chunkJob struct {
	file   *sharedFile
	offset int64
	sums   []uint64 // the target's block hashes for the chunk; the reader updates them in place
}

// read reads the files and sends their changed blocks. The target's files must have the right sizes already. After an error, all the
// files count as unread.
func (r *reader) read(files []*inode) error {
	jobs, workers := make(chan chunkJob), readers
	if r.quiescent {
		workers = max(readers, min(runtime.NumCPU(), quiescentReaders))
	}
	var working sync.WaitGroup
	for range workers {
		working.Go(func() { r.work(jobs) })
	}
	for _, f := range files {
		if !r.record(f, 0, r.dispatch(f, jobs)) {
			break
		}
	}
	close(jobs)
	working.Wait()
	for _, f := range files {
		if r.err != nil {
			f.trust = unread
		}
		if f.trust == unread && !r.quiescent {
			r.round.Unstable++
		}
	}
	return r.err
}

// record adds the bytes read from f to the round's statistics, keeps the first error, and reports whether the round should go on.
func (r *reader) record(f *inode, read int64, failure error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.round.Read += read
	if failure != nil && !r.quiescent && isMoved(failure) {
		f.trust, failure = unread, nil // the next round reads it again
	}
	if r.err == nil {
		r.err = failure
	}
	if r.err == nil {
		r.err = r.source.progress(r.round)
	}
	return r.err == nil
}

// dispatch queues the chunks of a file for the readers. It skips chunks that are holes in the source and zeros in the target.
func (r *reader) dispatch(f *inode, jobs chan<- chunkJob) error {
	in, err := r.open(f)
	if err != nil {
		return err
	}
	defer in.release()
	if !r.quiescent { // otherwise the file stays unread: flushing it would keep programs waiting
		f.trust, err = f.settle(in.File, r.quietBefore)
		if err != nil && !isMoved(err) {
			return err
		}
	}
	var data int64 // where the next data begin: from offset up to here is a hole
	for offset := int64(0); offset < f.size; offset += chunk {
		if offset+chunk <= f.size && len(f.sums.of(offset/chunk)) == 0 {
			if data <= offset {
				data = nextData(in.File, offset)
			}
			if data >= offset+chunk {
				continue
			}
		}
		if offset > 0 && !r.record(f, 0, nil) {
			return nil
		}
		in.refs.Add(1)
		jobs <- chunkJob{in, offset, f.sums.list(offset/chunk, f.size)}
	}
	return nil
}

// open opens the source file of an inode, with a reference count of one.
func (r *reader) open(f *inode) (*sharedFile, error) {
	name := f.names.path()
	file, err := r.source.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	st, err := statAt(file, "", false)
	if err == nil && (idOf(r.source.device, st.device, st.inode) != f.id || !st.Mode.IsRegular()) {
		err = errMoved // an ancestor was renamed or mounted over, which does not change the file's ctime
	}
	if err != nil {
		_ = file.Close()
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	if r.source.store != nil {
		name = storeName(f.id)
	}
	in := &sharedFile{File: file, inode: f, targetName: name}
	in.refs.Add(1)
	return in, nil
}

// work is the loop of one reader. It returns when jobs is closed.
func (r *reader) work(jobs <-chan chunkJob) {
	var buf []byte         // made when needed, since most readers get no job if little has changed
	var owed time.Duration // how long to sleep when throttled, so that programs get the disk half of the time
	for j := range jobs {
		if buf == nil {
			buf = make([]byte, ioSize)
		}
		began := time.Now()
		read, err := r.readChunk(j, buf)
		j.file.release()
		r.record(j.file.inode, read, err)
		owed += time.Since(began)
		if r.source.Throttled && !r.quiescent && owed >= minSleep {
			<-time.After(owed)
			owed = 0
		}
	}
}

// readChunk reads one chunk and sends the blocks that differ from the target. It returns the number of bytes read.
func (r *reader) readChunk(j chunkJob, buf []byte) (read int64, err error) {
	for offset, end := j.offset, min(j.offset+chunk, j.file.inode.size); offset < end; offset += ioSize {
		b := buf[:min(ioSize, end-offset)]
		if nextData(j.file.File, offset) >= offset+int64(len(b)) {
			copy(b, zeros)
		} else {
			n, err := j.file.ReadAt(b, offset)
			read += int64(n)
			if errors.Is(err, io.EOF) {
				return read, errMoved // the file became shorter
			} else if err != nil {
				return read, err
			}
		}
		err := compare(j.sums[(offset-j.offset)/block:], b, func(at int, data []byte) error {
			return r.sendBlocks(j.file, offset+int64(at), data)
		})
		if err != nil {
			return read, err
		}
	}
	return read, nil
}

func (r *reader) sendBlocks(to *sharedFile, offset int64, data []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.round.Sent += int64(len(data))
	to.inode.written = true
	if err := r.send(Step{Do: Write, Name: to.targetName, Offset: offset, Data: data}); err != nil {
		return errors.New(err.Error()) // not wrapped, so that isMoved never takes it for a change of the source
	}
	return nil
}

// compare hashes the blocks of b, and calls put for each run of blocks whose hashes differ from sums. It stores the new hashes in sums.
func compare(sums []uint64, b []byte, put func(at int, data []byte) error) error {
	from := -1 // the offset at which the current run begins, or -1
	for at := 0; at < len(b); at += block {
		sum := xxhash.Sum64(b[at:min(at+block, len(b))])
		differs := sum != sums[at/block] || sum == unknown
		switch {
		case differs && from < 0:
			from = at
		case !differs && from >= 0:
			if err := put(from, b[from:at]); err != nil {
				return err
			}
			from = -1
		}
		sums[at/block] = sum
	}
	if from < 0 {
		return nil
	}
	return put(from, b[from:])
}
