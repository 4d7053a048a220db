package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/crash"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// startupTime is how long after its start the agent returns free memory to the system. A node needs more memory while it first meets
// the others than at any later time.
const startupTime = 20 * time.Second

// serve runs the node and its API until ctx ends or one of them fails.
func (a *agent) serve(ctx context.Context, to membership, l net.Listener) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	a.front = rest.NewFront(a.Log)
	server := a.front.HTTP()
	if IsLocalOnly(a.API) && !strings.HasPrefix(a.API, unixScheme) {
		server.ConnContext = localUsers().Identify
	}
	served := make(chan error, 2)
	go func() { served <- limitConns(l, maxConns).serve(server) }()
	localServer := a.front.HTTP() // its own, so that other machines cannot use up its connections
	if local := a.listenLocal(); local != nil {
		defer func() { _ = local.Close() }() // it removes the socket, also if the server has not begun
		go func() { served <- localServer.Serve(local) }()
	}

	successors, stopAwaiting := a.awaitSuccessor(ctx)
	defer stopAwaiting()
	err := a.startNode(ctx, to)
	if err == nil {
		a.printBanner(l)
		a.tellSystemd()
		defer time.AfterFunc(startupTime, debug.FreeOSMemory).Stop()
		err = a.wait(ctx, served, successors)
	}
	if ctx.Err() != nil || errors.Is(err, peer.ErrLeft) {
		awaitOldAgents := a.stopOldAgents()
		defer awaitOldAgents() // systemd waits only for this process
	}
	stop()
	shutdown, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = errors.Join(server.Shutdown(shutdown), localServer.Shutdown(shutdown))
	_ = errors.Join(server.Close(), localServer.Close()) // requests that take longer are cut off
	if a.node != nil {
		if ended := a.node.end(); err == nil {
			err = ended
		}
	}
	if errors.Is(err, peer.ErrLeft) {
		a.handover = nil // a successor would start a new cluster
		a.removeFiles()
		a.Log.Info("left the cluster; the node's key is kept")
		return errors.Join(crash.Forget(a.dir.Path), a.dir.Forget())
	}
	if err != nil || a.handover != nil {
		return err
	}
	a.Log.Info("stopped; tasks keep running until the next agent adopts them, or other nodes replace them in 60s")
	if errors.Is(context.Cause(ctx), errHangup) {
		return errHangup
	}
	return nil
}

// wait is the agent's main loop. It handles changes of the address, the secret and the cluster, and returns when ctx ends, the node
// ends, the API server fails, or a successor asks for the node.
func (a *agent) wait(ctx context.Context, served chan error, successors <-chan *reload.Successor) error {
	tick := timing.NewTicker(addressCheckEvery)
	defer tick.Stop()
	if err := a.checkAddress(ctx); err != nil {
		return err
	}
	nameCheck := time.After(nameCheckAfter)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-nameCheck:
			a.warnOfNamesakes(ctx)
		case <-a.node.done:
			return a.node.err
		case err := <-served:
			if errors.Is(err, http.ErrServerClosed) {
				return nil
			}
			return fmt.Errorf("cannot serve the API: %w", err)
		case s := <-successors:
			a.Log.WithField("pid", s.PID).Info("reloading: handing the node over to a new agent")
			a.handover = &handover{to: s, old: a.node.Linger(ctx)}
			return nil
		case <-tick.C():
			if err := a.checkAddress(ctx); err != nil {
				return err
			}
		case r := <-a.node.refused:
			if err := a.handleRefusal(ctx, r); err != nil {
				return err
			}
		case <-a.restarts:
			if err := a.restartNode(ctx); err != nil {
				return err
			}
		case s := <-a.rekeys:
			if err := a.changeSecret(ctx, s); err != nil {
				return err
			}
		case r := <-a.switches:
			if err := a.handleSwitch(ctx, r); err != nil || a.node == nil {
				return err
			}
		}
	}
}

// localUsers returns who may use an API on loopback without a token. The node of a lab also serves the user who has called sudo.
func localUsers() rest.LocalUsers {
	users := rest.LocalUsers{DockerHost: os.Getenv("DOCKER_HOST")}
	if os.Getenv("ORCHLAB") != "" {
		users.SudoUID = os.Getenv("SUDO_UID")
	}
	return users
}

// serverConfig configures the API of a node. Clients need a token, except on a Unix socket and except for [localUsers].
func (a *agent) serverConfig(n *node) rest.Config {
	cfg := rest.Config{Service: n.Peer, View: n.View, Revision: n.Revision, Tokens: n.TokenOf, RollBack: a.RollBack, Log: a.Log}
	var err error
	cfg.Key, _, err = identity.ReadProofKey(a.dir.Path)
	if err != nil {
		a.Log.WithError(err).Warn("failed to read the key that authenticates this agent to orch join")
	}
	cfg.Metrics, cfg.Observe = metrics(n.Peer, a.freed, a.Version)
	if a.Profiling {
		cfg.Debug = profiles()
	}
	cfg.Token, cfg.TrustSockets = n.to.secret.APIToken(), true
	cfg.SessionKey = cfg.Token
	issuer, err := n.to.secret.Issuer()
	if err != nil {
		a.Log.WithError(err).Error("failed to set up TLS for the API")
	}
	a.issuer.Store(issuer)
	cfg.TLS = issuer != nil
	if !IsLocalOnly(a.API) {
		host, _, _ := net.SplitHostPort(a.API)
		name, _ := os.Hostname()
		gossipAddr, _ := n.Addresses()
		advertised, _, _ := net.SplitHostPort(gossipAddr)
		cfg.Hosts = []string{host, advertised, name}
	}
	return cfg
}
