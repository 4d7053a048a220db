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
	quiescentReaders = 8 // readers while nobody writes, if there are as many processors: programs wait for them

	minSleep = 5 * time.Millisecond // a timer would make a shorter one much longer
)

// reader sends the changed blocks of files, for one round.
type reader struct {
	source      *Source
	quiescent   bool  // nobody writes
	quietBefore int64 // see the function

	mu    sync.Mutex // guards the fields below, the trust and written of inodes, and calls of send and Progress
	send  func(Step) error
	round Round
	err   error
}

// sharedFile is a file that is being read.
type sharedFile struct {
	*os.File
	inode      *inode
	targetName string       // its name in the copy
	refs       atomic.Int32 // the last one closes it
}

func (o *sharedFile) release() {
	if o.refs.Add(-1) == 0 {
		_ = o.Close()
	}
}

// chunkJob is a chunk that is to be read.
type chunkJob struct {
	file   *sharedFile
	offset int64
	sums   []uint64 // of the chunk in the copy; the job keeps them up to date
}

// read reads files, whose copies have their sizes already. After an error, all count as unread.
func (r *reader) read(files []*inode) error {
	jobs, hands := make(chan chunkJob), readers
	if r.quiescent {
		hands = max(readers, min(runtime.NumCPU(), quiescentReaders))
	}
	var working sync.WaitGroup
	for range hands {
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

// record notes how reading a part of a file has ended, and reports whether the round goes on.
func (r *reader) record(f *inode, read int64, fault error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.round.Read += read
	if fault != nil && !r.quiescent && isMoved(fault) {
		f.trust, fault = unread, nil // the next round looks again
	}
	if r.err == nil {
		r.err = fault
	}
	if r.err == nil {
		r.err = r.source.progress(r.round)
	}
	return r.err == nil
}

// dispatch hands out the chunks of a file, but for holes where the copy has zeros.
func (r *reader) dispatch(f *inode, jobs chan<- chunkJob) error {
	in, err := r.open(f)
	if err != nil {
		return err
	}
	defer in.release()
	if !r.quiescent { // else it stays unread: this would take too long now
		if f.trust, err = f.settle(in.File, r.quietBefore); err != nil && !isMoved(err) {
			return err
		}
	}
	var data int64 // there are none from offset up to here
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

// open opens a file for one user.
func (r *reader) open(f *inode) (*sharedFile, error) {
	name := f.names.path()
	file, err := r.source.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	st, err := statAt(file, "", false)
	if err == nil && (idOf(r.source.device, st.device, st.inode) != f.id || !st.Mode.IsRegular()) {
		err = errMoved // a directory was renamed or mounted over, which changes no ctime below it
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

// work does jobs until there are no more.
func (r *reader) work(jobs <-chan chunkJob) {
	buf := make([]byte, ioSize)
	var owed time.Duration // to the programs that use the disk
	for j := range jobs {
		began := time.Now()
		read, err := r.readChunk(j, buf)
		j.file.release()
		r.record(j.file.inode, read, err)
		if owed += time.Since(began); r.source.Throttled && !r.quiescent && owed >= minSleep {
			<-time.After(owed)
			owed = 0
		}
	}
}

// readChunk sends what the copy does not have of a chunk.
func (r *reader) readChunk(j chunkJob, buf []byte) (read int64, err error) {
	for offset, end := j.offset, min(j.offset+chunk, j.file.inode.size); offset < end; offset += ioSize {
		b := buf[:min(ioSize, end-offset)]
		if nextData(j.file.File, offset) >= offset+int64(len(b)) {
			copy(b, zeros)
		} else {
			n, err := j.file.ReadAt(b, offset)
			if read += int64(n); errors.Is(err, io.EOF) {
				return read, errMoved // the file became shorter
			} else if err != nil {
				return read, err
			}
		}
		err := compare(j.sums[(offset-j.offset)/block:], b, func(at int, data []byte) error { return r.sendBlocks(j.file, offset+int64(at), data) })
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
		return errors.New(err.Error()) // which says nothing about the tree, see moved
	}
	return nil
}

// compare calls put with the runs of blocks in b whose sums differ from those that are given, and replaces these.
func compare(sums []uint64, b []byte, put func(at int, data []byte) error) error {
	from := -1 // where the present run begins
	for at := 0; at < len(b); at += block {
		sum := xxhash.Sum64(b[at:min(at+block, len(b))])
		switch differs := sum != sums[at/block] || sum == unknown; {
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
