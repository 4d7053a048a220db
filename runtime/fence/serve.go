package fence

import (
	"context"
	"encoding/json"
	"io"
	"os/signal"
	"syscall"
	"time"
)

// checkEvery is how often the process looks for leases that are over.
const checkEvery = time.Second

// Serve carries out the orders of an agent, until there is nothing more to do after the end of in. It takes over the signals of
// this process, and moves it out of the agent's systemd service.
//
// Neither a signal nor the end of ctx ends Serve while its agent lives or a container with a lease runs: another node will count
// on that container's end. They only keep it from waiting for the leases of containers that have ended, as at a shutdown.
func Serve(ctx context.Context, in io.Reader, out io.Writer, leases string) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGABRT)
	defer stop()
	signal.Ignore(syscall.SIGPIPE) // from an answer to an agent that has died
	leaveUnit()
	orders := make(chan request)
	go func() {
		defer close(orders)
		for read := json.NewDecoder(in); ; {
			var o request
			if read.Decode(&o) != nil {
				return
			}
			orders <- o
		}
	}()
	if err := serveRequests(orders, json.NewEncoder(out), leases); err != nil {
		return err
	}
	for anyWork(leases) && isLast(leases) && (ctx.Err() == nil || anyInReach(leases)) { // the agent has gone
		<-time.After(checkEvery)
		enforce(leases)
	}
	return nil
}

// serveRequests carries out orders until there are no more. Then no container is held.
func serveRequests(orders <-chan request, out *json.Encoder, leases string) error {
	if err := markLast(leases); err != nil {
		return err
	}
	done := make(chan struct{})
	defer close(done)
	go func() {
		for ticks := time.Tick(checkEvery); ; {
			select {
			case <-ticks:
				enforce(leases)
			case <-done:
				return
			}
		}
	}()
	h := freeze{folder: leases}
	defer h.expire()
	for {
		var a response
		var err error
		select {
		case o, more := <-orders:
			if !more {
				return nil
			}
			if len(o.Freeze) > 0 {
				err = h.begin(o.Freeze, o.Longest)
			} else {
				a.Held, err = h.end()
			}
		case <-h.timeout:
			h.expire()
			continue
		}
		if err != nil {
			a.Error = err.Error()
		}
		if err := out.Encode(a); err != nil {
			return nil // the agent has gone
		}
	}
}
