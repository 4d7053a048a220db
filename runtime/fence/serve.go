package fence

import (
	"context"
	"encoding/json"
	"io"
	"os/signal"
	"syscall"
	"time"
)

// checkEvery is how often the fence process checks for leases that have run out.
const checkEvery = time.Second

// Serve is the fence process. It executes the requests that an agent writes to in, writes the responses to out, and enforces the leases
// in the folder leases. After the end of in, it returns when no lease and no frozen container is left, or a newer fence process has
// started. It handles the signals of this process, and moves it out of the agent's systemd service.
//
// Neither a signal nor the end of ctx ends Serve while its agent lives or a container with a lease runs: another node will count on that
// container's end. They only keep it from waiting for the leases of containers that have ended, as at a shutdown.
func Serve(ctx context.Context, in io.Reader, out io.Writer, leases string) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGABRT)
	defer stop()
	signal.Ignore(syscall.SIGPIPE) // from a response to an agent that has died
	leaveUnit()
	requests := make(chan request)
	go func() {
		defer close(requests)
		for read := json.NewDecoder(in); ; {
			var o request
			if read.Decode(&o) != nil {
				return
			}
			requests <- o
		}
	}()
	if err := markLast(leases); err != nil {
		return err
	}
	held := serveRequests(requests, json.NewEncoder(out), leases)
	outliveAgent(ctx, leases, held)
	return nil
}

// serveRequests executes the agent's requests until there are no more, and enforces the leases meanwhile. It then resumes the containers
// that it has frozen, and returns the leases that the agent has left.
func serveRequests(requests <-chan request, out *json.Encoder, leases string) []lease {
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
		case o, more := <-requests:
			if !more {
				return leasesIn(leases)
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
			return leasesIn(leases) // the agent has gone
		}
	}
}
