package rpc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime"
)

// Nodes ask each other questions. A stream carries one question, and then answers until one is
// marked as the last. See [Question.protocol] for the protocols.
const (
	maxElements = 1 << 17          // in a frame, which may list a slot for each replica
	Wait        = 2 * time.Second  // for the first answer, and between two answers
	followWait  = 15 * time.Second // the same while logs are followed: a busy machine is not dead
)

var answerLimits = wire.Limits{Bytes: wire.MaxFrame, Elements: maxElements}

// AsError converts err to an error that can be sent to other nodes. It returns nil for nil.
func AsError(err error) *api.Error {
	var known *api.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &known):
		return known
	case errors.Is(err, runtime.ErrNotFound): // not there yet, or not any more, which is no fault
		return api.Errorf(api.TaskNotFound, "%v", err)
	}
	return api.Errorf(api.Internal, "%v", err)
}

// IsUnknown reports whether err is the answer of a node that does not know the question, since it runs an earlier release.
func IsUnknown(err error) bool {
	return api.CodeOf(err) == api.BadRequest && strings.Contains(err.Error(), "does not know the question")
}

// Tell is Ask for a question whose answer says only whether it has failed.
func (p *Talk) Tell(ctx context.Context, to api.NodeID, q Question) error {
	return p.Ask(ctx, to, q, func(Answer) error { return nil })
}

// Ask asks a node, which may be this one, and calls each with every answer, the last included. It fails if an answer
// does not come in time.
func (p *Talk) Ask(ctx context.Context, to api.NodeID, q Question, each func(Answer) error) error {
	if to == p.cfg.Self {
		last := p.reply(ctx, to, q, each)
		if last.Error != nil {
			return last.Error
		}
		return each(last)
	}
	unreachable := func(err error) error {
		return api.Errorf(api.NodeUnreachable, "node %s cannot be reached: %v", p.cfg.NameOf(to), err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := time.AfterFunc(q.patience(), cancel)
	defer timeout.Stop()
	if q.protocol() != logsProtocol {
		defer time.AfterFunc(q.patience()+answersWait, cancel).Stop()
	}
	s, leave, err := p.openQuestion(ctx, to, q)
	if api.CodeOf(err) == api.TooMany {
		return err
	} else if err != nil {
		return unreachable(err)
	}
	defer leave()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	defer func() { _ = s.Reset() }()
	if err := s.Send(q); err != nil {
		return unreachable(err)
	}
	for total := 0; ; {
		msg, err := s.Next()
		timeout.Stop() // the time that each takes does not count
		if err != nil {
			return unreachable(err)
		}
		if total += len(msg); total > maxAnswerBytes && q.protocol() != logsProtocol {
			return unreachable(fmt.Errorf("its answer is over %d bytes", maxAnswerBytes))
		}
		var a Answer
		if err := wire.Unmarshal(msg, &a); err != nil {
			return unreachable(err)
		}
		if a.Error != nil {
			return a.Error
		}
		if err := each(a); err != nil || a.Last {
			return err
		}
		if q.lasts() {
			timeout.Reset(followWait)
		} else {
			timeout.Reset(Wait)
		}
	}
}
