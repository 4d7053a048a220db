package pathmtu

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"time"
)

// Label begins a connection to a gossip port that is a probe. It is as long as the label of gossip's own streams. A length of two bytes
// follows, and that much padding. The answer is as much padding.
const Label = "\xf6\x04orch"

const (
	minPadding  = 1460     // fills a segment on Ethernet, which the answer may use even if the probe does not
	maxPadding  = 10 << 10 // fills a jumbo frame
	dialTimeout = 3 * time.Second
)

// proberOf returns the prober of the path to a gossip port.
func proberOf(at netip.AddrPort) prober {
	return func(ctx context.Context, size mss, answered func()) error {
		dialling, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		c, err := dial(dialling, at, size)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { reset(c) })
		var segment int
		if err := control(c, func(fd uintptr) { segment = segmentSize(fd) }); err != nil {
			return err
		}
		padding := make([]byte, min(max(segment, minPadding), maxPadding))
		head := binary.BigEndian.AppendUint16([]byte(Label), uint16(len(padding)))
		if _, err := c.Write(append(head, padding...)); err != nil {
			return err
		}
		go func() {
			_, _ = io.ReadFull(c, padding) // even a closed connection shows that the first segment has arrived
			if ctx.Err() == nil {
				answered()
			}
		}()
		return nil
	}
}

// Answer serves a connection that has begun with [Label]. It needs no key, since it tells nothing, and sends less than it has received.
// The caller limits the time, and closes the connection.
func Answer(c io.ReadWriter) error {
	var length uint16
	if err := binary.Read(c, binary.BigEndian, &length); err != nil {
		return err
	}
	if length > maxPadding {
		return fmt.Errorf("a probe has %d bytes, expected at most %d", length, maxPadding)
	}
	if _, err := io.CopyN(io.Discard, c, int64(length)); err != nil {
		return err
	}
	_, err := c.Write(make([]byte, length))
	return err
}
