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
	stats Round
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

// read reads the files in parallel and sends their changed blocks. The target's files must have the right sizes.
func (r *reader) read(files []*inode) error {
	jobs := make(chan chunkJob)
	var workers sync.WaitGroup
	for range r.workerCount() {
		workers.Go(func() { r.work(jobs) })
	}

	for _, file := range files {
		err := r.dispatch(file, jobs)
		proceed := r.recordResult(file, readResult{err: err})
		if !proceed {
			break
		}
	}
	close(jobs)
	workers.Wait()

	if r.err != nil {
		// The next round has to read all these files again.
		for _, file := range files {
			file.trust = unread
		}
	}
	if !r.quiescent {
		r.stats.Unstable += countUnread(files)
	}
	return r.err
}

func (r *reader) workerCount() int {
	if !r.quiescent {
		return readers
	}
	onePerCPU := min(runtime.NumCPU(), quiescentReaders)
	return max(readers, onePerCPU)
}

func countUnread(files []*inode) int {
	count := 0
	for _, file := range files {
		if file.trust == unread {
			count++
		}
	}
	return count
}

// readResult is the outcome of some work on a file.
type readResult struct {
	bytesRead int64
	err       error
}

// recordResult adds a result to the round, keeps the first error, and reports progress.
// It returns whether the round should continue.
func (r *reader) recordResult(file *inode, result readResult) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.stats.Read += result.bytesRead
	if isExpectedChange(result.err, r.quiescent) {
		file.trust = unread // not a failure: the next round reads the file again
	} else if r.err == nil {
		r.err = result.err
	}
	if r.err != nil {
		return false
	}

	r.err = r.source.progress(r.stats)
	return r.err == nil
}

// dispatch opens a source file and queues its chunks for the workers.
func (r *reader) dispatch(file *inode, jobs chan<- chunkJob) error {
	shared, err := r.open(file)
	if err != nil {
		return err
	}
	defer shared.release()

	// Skip the flush while the writers are paused, to keep the pause short. The next round then reads the file again.
	if !r.quiescent {
		file.trust, err = file.flushAndAssess(shared.File, r.quietBefore)
		if err != nil && !isMoved(err) {
			return err
		}
	}

	r.queueChunks(shared, jobs)
	return nil
}

// queueChunks queues a job for each chunk of a file, except for holes where the target already has zeros.
func (r *reader) queueChunks(shared *sharedFile, jobs chan<- chunkJob) {
	file := shared.inode
	holes := holeFinder{file: shared.File}
	for offset := int64(0); offset < file.size; offset += chunkSize {
		chunk := offset / chunkSize
		isFullChunk := offset+chunkSize <= file.size
		zerosInTarget := len(file.sums.ofChunk(chunk)) == 0
		if isFullChunk && zerosInTarget && holes.isHole(offset, chunkSize) {
			continue
		}

		// Between two chunks, report progress and stop if the round has failed.
		if offset > 0 {
			proceed := r.recordResult(file, readResult{})
			if !proceed {
				return
			}
		}

		shared.refs.Add(1) // released by the worker
		jobs <- chunkJob{file: shared, offset: offset, sums: file.sums.fillChunk(chunk, file.size)}
	}
}

// holeFinder finds the holes of a file at ascending offsets, with one system call per hole.
type holeFinder struct {
	file    *os.File
	holeEnd int64 // where the last hole that was found ends
}

// isHole reports whether a range of the file contains no data.
func (h *holeFinder) isHole(offset, length int64) bool {
	if h.holeEnd <= offset {
		h.holeEnd = nextData(h.file, offset)
	}
	return h.holeEnd >= offset+length
}

// open opens the source file of an inode, with a reference count of one.
func (r *reader) open(file *inode) (*sharedFile, error) {
	name := file.firstLink.path()
	opened, err := r.source.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := r.checkIdentity(opened, file.id); err != nil {
		_ = opened.Close()
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}

	shared := &sharedFile{File: opened, inode: file, targetName: name}
	if r.source.store != nil { // a store names its files by ID
		shared.targetName = storeName(file.id)
	}
	shared.refs.Add(1)
	return shared, nil
}

// checkIdentity fails with errMoved unless an opened file is the regular file with the expected ID.
// A parent directory may have been renamed or mounted over, which does not change the file's ctime.
func (r *reader) checkIdentity(opened *os.File, id uint64) error {
	st, err := statFile(opened)
	if err != nil {
		return err
	}
	if !st.Mode.IsRegular() || idOf(r.source.device, st.device, st.inode) != id {
		return errMoved
	}
	return nil
}

// work reads chunks until jobs is closed.
func (r *reader) work(jobs <-chan chunkJob) {
	var buf []byte
	var busyTime time.Duration // since the last sleep
	for job := range jobs {
		if buf == nil { // allocated late, since most workers get no job if little has changed
			buf = make([]byte, ioSize)
		}

		start := time.Now()
		bytesRead, err := r.readChunk(job, buf)
		job.file.release()
		r.recordResult(job.file.inode, readResult{bytesRead: bytesRead, err: err})
		busyTime += time.Since(start)

		// Sleep as long as the reads took, so that programs get the disk half of the time.
		throttled := r.source.Throttled && !r.quiescent
		if throttled && busyTime >= minSleep {
			<-time.After(busyTime)
			busyTime = 0
		}
	}
}

// readChunk reads one chunk and sends the blocks that differ from the target. It returns the number of bytes read.
func (r *reader) readChunk(job chunkJob, buf []byte) (int64, error) {
	var bytesRead int64
	end := min(job.offset+chunkSize, job.file.inode.size)
	for offset := job.offset; offset < end; offset += ioSize {
		data := buf[:min(ioSize, end-offset)]
		n, err := readSparseAt(job.file.File, data, offset)
		bytesRead += int64(n)
		if err != nil {
			return bytesRead, err
		}

		blocksDone := (offset - job.offset) / blockSize
		sendRun := func(runStart int, run []byte) error {
			return r.sendBlocks(job.file, offset+int64(runStart), run)
		}
		if err := diffBlocks(job.sums[blocksDone:], data, sendRun); err != nil {
			return bytesRead, err
		}
	}
	return bytesRead, nil
}

// readSparseAt is like readFullAt. If the whole range is a hole, it fills buf with zeros and reads no bytes.
func readSparseAt(file *os.File, buf []byte, offset int64) (int, error) {
	end := offset + int64(len(buf))
	if nextData(file, offset) >= end {
		clear(buf)
		return 0, nil
	}
	return readFullAt(file, buf, offset)
}

// readFullAt fills buf from a file, and returns the bytes read. It fails with errMoved if the file has become shorter.
func readFullAt(file *os.File, buf []byte, offset int64) (int, error) {
	n, err := file.ReadAt(buf, offset)
	if errors.Is(err, io.EOF) {
		return n, errMoved
	}
	return n, err
}

func (r *reader) sendBlocks(to *sharedFile, offset int64, data []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stats.Sent += int64(len(data))
	to.inode.written = true
	if err := r.send(Step{Do: Write, Name: to.targetName, Offset: offset, Data: data}); err != nil {
		return errors.New(err.Error()) // not wrapped, so that isMoved never takes it for a change of the source
	}
	return nil
}

// diffBlocks hashes the blocks of data, and calls send for each run of adjacent blocks whose hashes differ from sums.
// It stores the new hashes in sums.
func diffBlocks(sums []uint64, data []byte, send func(offset int, run []byte) error) error {
	runStart := 0 // the offset after the last unchanged block
	sendRunUpTo := func(end int) error {
		if runStart == end { // the run is empty
			return nil
		}
		return send(runStart, data[runStart:end])
	}

	for start := 0; start < len(data); start += blockSize {
		end := min(start+blockSize, len(data))
		block := start / blockSize
		sum := xxhash.Sum64(data[start:end])

		unchanged := sum == sums[block] && sum != unknownSum
		if unchanged {
			if err := sendRunUpTo(start); err != nil {
				return err
			}
			runStart = end
		}
		sums[block] = sum
	}
	return sendRunUpTo(len(data))
}
