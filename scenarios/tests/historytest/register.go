// Package historytest runs concurrent clients that send each request to a random node, as a load balancer does, and checks what they
// have observed. It works with real nodes and in virtual time.
package historytest

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
)

var wanted = flag.Bool("histories", false, "run the tests of random client histories")

// SkipUnlessWanted skips a test without the flag -histories. Each run has another history, so such a test must not decide CI.
func SkipUnlessWanted(t *testing.T) {
	t.Helper()
	if !*wanted {
		t.Skip("draws random steps; make test-random runs it")
	}
}

// A Workload describes the clients of a history.
type Workload struct {
	Nodes   int
	Node    func(i int) api.Service
	Job     api.Job // the template of all jobs
	Clients int
	Seed    uint64
}

type verb int

const (
	create verb = iota
	read
	replace
	replaceIfMatch
	remove
	verbs
)

// valueLabel is the label in which each write stores a unique value.
const valueLabel = "value"

type input struct {
	verb           verb
	value, ifMatch string
}

// A version is the state of the job on a single server. The zero value means that there is no job.
type version struct{ value, etag string }

type output struct {
	version
	code    api.Code
	created bool
}

// step is the specification: it reports whether a single server can respond like this, and returns its next state.
func step(state version, in input, out output) (bool, version) {
	exists := state != version{}
	switch {
	case in.verb == create && exists:
		return out.code == api.JobExists, state
	case in.verb == replaceIfMatch && in.ifMatch != state.etag:
		return out.code == api.Stale, state
	case (in.verb == read || in.verb == remove) && !exists:
		return out.code == api.JobNotFound, state
	case in.verb == read:
		return out.version == state, state
	case in.verb == remove:
		return out.value == state.value, version{}
	}
	return out.value == in.value && out.created != exists, out.version
}

// IsLinearizable has each client create, read, update and remove one job with the given number of requests. It reports whether a single
// server could have given the same responses.
func (w Workload) IsLinearizable(ctx context.Context, requests int) (bool, error) {
	var clock atomic.Int64 // virtual time stands still between many requests
	histories := make([][]porcupine.Operation, w.Clients)

	var clients errgroup.Group
	for client := range w.Clients {
		clients.Go(func() error {
			random := rand.New(rand.NewPCG(w.Seed, uint64(client)))
			lastETag := "0-none"
			for i := range requests {
				in := input{verb: verb(random.IntN(int(verbs))), value: fmt.Sprintf("%d-%d", client, i), ifMatch: lastETag}
				op := porcupine.Operation{ClientId: client, Input: in, Call: clock.Add(1)}
				out, err := w.send(ctx, w.Node(random.IntN(w.Nodes)), in)
				if err != nil {
					return err
				}

				op.Output, op.Return = out, clock.Add(1)
				histories[client] = append(histories[client], op)
				if out.etag != "" {
					lastETag = out.etag
				}
			}
			return nil
		})
	}
	if err := clients.Wait(); err != nil {
		return false, err
	}

	model := porcupine.Model{
		Init: func() any { return version{} },
		Step: func(state, in, out any) (bool, any) { return step(state.(version), in.(input), out.(output)) },
	}
	return porcupine.CheckOperations(model, slices.Concat(histories...)), nil
}

// send makes one request. Refusals that the specification knows are no errors.
func (w Workload) send(ctx context.Context, node api.Service, in input) (_ output, err error) {
	job := w.Job
	job.Labels = map[string]string{valueLabel: in.value}

	var written api.Written
	switch in.verb {
	case create:
		written, err = node.Submit(ctx, job, api.WriteOptions{})
	case replace:
		written, err = node.Put(ctx, job, api.WriteOptions{})
	case replaceIfMatch:
		written, err = node.Put(ctx, job, api.WriteOptions{IfMatch: in.ifMatch})
	case remove:
		written, err = node.Remove(ctx, job.Name, api.WriteOptions{})
	default:
		written.Job, err = node.Job(ctx, job.Name)
	}

	if code := api.CodeOf(err); code == api.JobExists || code == api.JobNotFound || code == api.Stale {
		return output{code: code}, nil
	}
	return output{version: version{written.Job.Labels[valueLabel], written.Job.ETag}, created: written.Created}, err
}
