package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// A versionGate refuses the servers for which [IsTooOld] is true. Their responses lack fields, so a command would plan its changes,
// and even deletions, from wrong facts. All clients of a command line share one gate.
type versionGate struct {
	isOpen  atomic.Bool               // set by AcceptOldServers
	passed  sync.Map                  // set of the gateKeys whose server is supported, or does not reveal its version
	refusal atomic.Pointer[api.Error] // the last refusal
}

// A gateKey includes the token, because a server may reveal its version to one token and not to another.
type gateKey struct{ address, authorization string }

// AcceptOldServers exempts the command from the refusal of old servers. It is for the commands that prepare an upgrade.
func (env *Env) AcceptOldServers() { env.shared().gate.isOpen.Store(true) }

// OldServerError returns the error with which a server was refused as too old, or nil if none was.
func (env *Env) OldServerError() error {
	refusal := env.shared().gate.refusal.Load()
	if refusal == nil {
		return nil
	}
	return &exit.Fault{Err: refusal, Code: exit.Refused, Hint: refusal.Hint}
}

// intercept is the function for [rest.Client.Intercept]. A refusal is returned as an error response, because the client would take an
// error for a lost connection.
func (g *versionGate) intercept(address string, req *http.Request, next http.RoundTripper) (*http.Response, error) {
	key := gateKey{address, req.Header.Get("Authorization")}
	if _, passed := g.passed.Load(key); passed || g.isOpen.Load() {
		return next.RoundTrip(req)
	}

	res, err := g.send(key, req, next)
	if api.CodeOf(err) != api.NotSupported {
		return res, err
	}

	refusal, _ := errors.AsType[*api.Error](err)
	g.refusal.Store(refusal)
	problem, err := rest.ProblemJSON(refusal)
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: rest.Status(refusal.Code), Body: io.NopCloser(bytes.NewReader(problem))}, nil
}

// send sends req to a server that has not passed the gate yet. It fails with NotSupported if the server is too old.
func (g *versionGate) send(key gateKey, req *http.Request, next http.RoundTripper) (*http.Response, error) {
	// A request that may change something, which includes a WebSocket, has to wait for the check.
	if req.Method != http.MethodGet || req.Header.Get("Upgrade") != "" {
		if err := g.check(req.Context(), key, req.URL, next); err != nil {
			return nil, err
		}
		return next.RoundTrip(req)
	}

	// A read is harmless, and its response usually makes the check unnecessary.
	res, err := next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	protocol, isNode := rest.ProtocolOf(res.Header)
	if protocol > 0 {
		g.passed.Store(key, true)
	} else if isNode {
		if err := g.check(req.Context(), key, req.URL, next); api.CodeOf(err) == api.NotSupported {
			_ = res.Body.Close() // the response is not used
			return nil, err
		}
	}
	return res, nil
}

// check asks the server of target for its version. It fails with NotSupported if the server is too old, and with another error if
// there is no response. A response without a version means unknown, and is no reason to refuse.
func (g *versionGate) check(ctx context.Context, key gateKey, target *url.URL, next http.RoundTripper) error {
	// The query must not inherit the values of ctx: their trace would report the caller's own request as sent.
	detached, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()

	req, err := http.NewRequestWithContext(detached, http.MethodGet, target.Scheme+"://"+target.Host+"/v1/version", nil)
	if err != nil {
		return err
	}
	if key.authorization != "" {
		req.Header.Set("Authorization", key.authorization)
	}
	res, err := next.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()

	const maxBody = 64 << 10
	var version api.Version
	isKnown := res.StatusCode == http.StatusOK && json.NewDecoder(io.LimitReader(res.Body, maxBody)).Decode(&version) == nil
	if isKnown && IsTooOld(version) {
		return api.Errorf(api.NotSupported, "the node at %s runs orch %.40s, but this version of orch requires %s or later",
			key.address, version.Version, wire.OldestSupported).WithHint("%s", OldVersionHint)
	}

	if res.StatusCode < http.StatusInternalServerError { // a node that is starting may answer the next query
		g.passed.Store(key, true)
	}
	return nil
}
