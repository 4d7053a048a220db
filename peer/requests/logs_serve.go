package requests

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/logs/logcodec"
	"github.com/exitae337/orchestergo/peer/logs/logcopy"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// This file sends the logs that this node has to the node that merges them.

const (
	// logHeartbeat is how often a node that serves a log sends a response without waiting for lines, to show that it is alive.
	logHeartbeat = rpc.Timeout / 4
	// maxLogBatch is the size in bytes at which a batch of lines is sent.
	maxLogBatch = 16 << 10
)

// serveLogs sends the log of one attempt.
func (ls *LogServer) serveLogs(ctx context.Context, req rpc.LogsRequest, send func(rpc.LogsResponse) error) (rpc.LogsResponse, error) {
	read := func(ctx context.Context, each func(api.LogLine) error) error { return ls.localLogs(ctx, req, each) }
	return rpc.LogsResponse{}, sendLines(ctx, read, newLineSender(send, req.Batches))
}

// A lineSender sends the responses with the lines of one log.
type lineSender struct {
	send    func(rpc.LogsResponse) error
	batches bool
	turn    chan struct{} // has a value while a goroutine uses the sender
	batch   logcodec.Batch
}

func newLineSender(send func(rpc.LogsResponse) error, batches bool) *lineSender {
	return &lineSender{send: send, batches: batches, turn: make(chan struct{}, 1)}
}

// add sends a line, or adds it to the batch.
func (s *lineSender) add(line api.LogLine) error {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()

	// A fault comes before all lines, so it cannot overtake the batch.
	if !s.batches || line.Fault != nil {
		return s.send(rpc.LogsResponse{Line: new(line)})
	}

	s.batch.Add(line)
	if len(s.batch.Bytes) < maxLogBatch {
		return nil
	}
	return s.sendBatch()
}

// flush sends the batch. If that is empty, the response is a heartbeat.
func (s *lineSender) flush() error {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	return s.sendBatch()
}

func (s *lineSender) sendBatch() error {
	lines := s.batch.Bytes
	s.batch = logcodec.Batch{}
	return s.send(rpc.LogsResponse{Lines: lines})
}

// sendLines sends the lines that read finds, and some response at least every logHeartbeat.
func sendLines(ctx context.Context, read func(context.Context, func(api.LogLine) error) error, sender *lineSender) error {
	done, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(logHeartbeat)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				_ = sender.flush() // if this fails, the stream has ended
			}
		}
	}()

	err := read(ctx, sender.add)
	close(done)
	<-stopped

	if len(sender.batch.Bytes) > 0 {
		err = errors.Join(sender.flush(), err)
	}
	return err
}

// localLogs reads the log of an attempt from its copy, which cannot change. If that lacks lines, it reads this node's container.
func (ls *LogServer) localLogs(ctx context.Context, req rpc.LogsRequest, each func(api.LogLine) error) error {
	id := api.TaskID{Job: req.Job, Index: req.Slot, Epoch: req.Epoch}
	task := id.Slot()
	hasLines := false
	label := func(l api.LogLine) error {
		hasLines = true
		l.Task = task
		l.Epoch = id.Epoch
		l.Node = ls.state.Config.Name
		return each(l)
	}

	copyID := logcopy.ID{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot, Epoch: req.Epoch, Node: req.Node}
	output, copyErr := ls.copies.Open(ctx, copyID, req.Options)
	if copyErr == nil {
		defer output.Close()
		if !output.LogHasMore {
			return output.Read(label)
		}
	}

	err := runtime.ErrNotFound
	if req.Node == "" || req.Node == ls.state.ID {
		err = ls.containerLogs(ctx, req, label)
	}
	if err == nil || hasLines || ctx.Err() != nil {
		return err
	}

	switch {
	case copyErr == nil:
		return output.Read(label)
	case !errors.Is(copyErr, logcopy.ErrNoCopy):
		return copyErr
	case errors.Is(err, runtime.ErrNotFound):
		return api.Errorf(api.TaskNotFound, "node %s no longer has logs of task %s", ls.state.Config.Name, id)
	}
	return err
}

// containerLogs reads the log of one of this node's own containers.
func (ls *LogServer) containerLogs(ctx context.Context, req rpc.LogsRequest, each func(api.LogLine) error) error {
	name, container := ls.state.Container(record.SlotKey{Job: req.Job, Incarnation: req.Incarnation, Slot: req.Slot}, req.Epoch)
	driver := ls.state.Drivers[name]
	if driver == nil {
		return runtime.ErrNotFound
	}

	if req.FromStart && runtime.HasRotatedLog(ctx, driver, container) {
		fault := api.Errorf(api.LogsMissing, "the oldest output was dropped, because the log reached its size limit")
		if err := each(api.LogLine{Fault: fault}); err != nil {
			return err
		}
	}
	return driver.Logs(ctx, container, req.Options, each)
}
