package warden

import (
	"context"
	"encoding/json"
	"io"
	"time"
)

// look is how often the process looks for leases that are over.
const look = time.Second

// Serve carries out the orders of an agent, until there is nothing more to do after the end of in.
func Serve(ctx context.Context, in io.Reader, out io.Writer, leases string) error {
	orders := make(chan order)
	go func() {
		defer close(orders)
		for read := json.NewDecoder(in); ; {
			var o order
			if read.Decode(&o) != nil {
				return
			}
			orders <- o
		}
	}()
	if err := holdOrders(ctx, orders, json.NewEncoder(out), leases); err != nil {
		return err
	}
	for anyLease(leases) && isLast(leases) { // the agent has gone
		select {
		case <-time.After(look):
		case <-ctx.Done():
			return nil
		}
		endOver(leases)
	}
	return nil
}

// holdOrders carries out orders until there are no more. Then no container is held.
func holdOrders(ctx context.Context, orders <-chan order, out *json.Encoder, leases string) error {
	if err := beLast(leases); err != nil {
		return err
	}
	done := make(chan struct{})
	defer close(done)
	go func() {
		for ticks := time.Tick(look); ; {
			select {
			case <-ticks:
				endOver(leases)
			case <-done:
				return
			}
		}
	}()
	var h hold
	defer h.late()
	for {
		var a answer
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
		case <-h.over:
			h.late()
			continue
		case <-ctx.Done():
			return nil
		}
		if err != nil {
			a.Error = err.Error()
		}
		if err := out.Encode(a); err != nil {
			return nil // the agent has gone
		}
	}
}
