package discover

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// ErrNobody is returned by Find if no node answers.
var ErrNobody = errors.New("no node responded to mDNS")

const (
	firstAnswerTimeout = 4 * time.Second        // how long Find waits for the first response
	moreAnswersTimeout = 500 * time.Millisecond // how long it then waits for those of other nodes
	resendInterval     = time.Second            // between queries; packets get lost, above all on wireless networks
)

// Find asks the local network for nodes of the cluster with this key. It returns at least one, or an
// error, and takes at most 6 s. First come the nodes that this machine reaches, then those with IPv4
// addresses, and lower addresses before higher ones.
func Find(ctx context.Context, key []byte) ([]Found, error) {
	m, err := openMulticast(ctx)
	if err != nil {
		return nil, err
	}
	defer m.close()
	var n nonce
	_, _ = rand.Read(n[:]) // never fails
	question, err := packQuestion(key, n)
	if err != nil {
		return nil, err
	}
	asked, err := m.send(question)
	if err != nil {
		return nil, err
	}
	answers := make(chan answer)
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_ = m.receive(func(p packet) { // without answers, the time runs out
			if node, ok := readAnswer(key, n, p.data); ok {
				select {
				case answers <- answer{node, p.source}:
				case <-asking.Done():
				}
			}
		})
	}()
	heard := collect(asking, answers, func() { _, _ = m.send(question) }) // the first query was sent, so errors do not matter
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case len(heard) == 0:
		slices.Sort(asked)
		return nil, fmt.Errorf("%w within %s (queried on %s)", ErrNobody, firstAnswerTimeout, strings.Join(asked, ", "))
	}
	return locate(ctx, heard), nil
}

// An answer is a node, and the address that its answer came from.
type answer struct {
	node   Node
	source netip.Addr
}

// collect returns the nodes that answer in time, each with the addresses that its answers came from.
// Meanwhile it repeats the question with ask.
func collect(ctx context.Context, answers <-chan answer, ask func()) map[Node][]netip.Addr {
	heard := map[Node][]netip.Addr{}
	again := time.NewTicker(resendInterval)
	defer again.Stop()
	end := time.NewTimer(firstAnswerTimeout)
	defer end.Stop()
	for {
		select {
		case a := <-answers:
			if len(heard) == 0 {
				end.Reset(moreAnswersTimeout)
			}
			if !slices.Contains(heard[a.node], a.source) {
				heard[a.node] = append(heard[a.node], a.source)
			}
		case <-again.C:
			ask()
		case <-end.C:
			return heard
		case <-ctx.Done():
			return heard
		}
	}
}
