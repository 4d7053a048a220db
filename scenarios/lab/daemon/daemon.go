package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// Config is the configuration of a lab daemon.
type Config struct {
	Binary  string      // path of the orch binary that the nodes run
	Dir     string      // for the socket, and for all files of the lab
	Driver  string      // for tasks: "process" or "docker"
	Profile string      // timing of gossip: "fast" or "lan"
	Port    int         // where the search for free API ports begins
	Places  []lab.Place // puts the nodes on an internet with NAT; see [lab.Config]
}

// An Request is a request to the lab daemon. Do names the operation, and the other fields are its arguments.
type Request struct {
	Do     string        `json:"do"`                // add, kill, unplug, freeze, cut, slow, heal, list or down
	Count  int           `json:"count,omitempty"`   // for add: the number of nodes
	Nodes  []string      `json:"nodes,omitempty"`   // for kill, unplug, freeze, cut and slow: the names of nodes
	Others []string      `json:"others,omitempty"`  // for cut: the nodes on the other side; nil is all others
	OneWay bool          `json:"one_way,omitempty"` // for cut: drop only the packets from Nodes to Others
	Delay  time.Duration `json:"delay,omitempty"`   // for slow: the time to add to each round trip
}

// A Node is the state of one node of a lab, as the daemon reports it.
type Node struct {
	Name    string `json:"name"`
	State   string `json:"state"` // up, frozen, dead or unplugged
	API     string `json:"api"`
	Fault   string `json:"fault,omitempty"` // the cuts and delays of its link, in words
	Address string `json:"address"`         // its IP address, and that of its router if it is behind NAT
}

// A Response is the lab daemon's reply to a request: the state of all nodes, and the error if the request failed.
type Response struct {
	Nodes   []Node `json:"nodes"`
	Error   string `json:"error,omitempty"`
	Warning string `json:"warning,omitempty"` // says that the lab did something else instead, and why
}

// A server is the state of the lab daemon, which owns one lab.
type server struct {
	cfg        Config
	lab        *lab.Lab
	noNetwork  error                   // why the nodes have no network namespaces to cut or slow; nil if they have
	noFirewall error                   // why the lab cannot drop packets; nil if it can
	proxies    map[string]net.Listener // by node name: the loopback port that leads to its API socket
	end        context.CancelFunc
	mu         sync.Mutex // held while a request is executed; guards frozen and faults
	frozen     map[string]bool
	faults     map[string]string // by node name: the cuts and delays of its link, in words
}

// socket is the name of the daemon's Unix socket in [Config.Dir].
const socket = "keeper.sock"

// Serve runs the lab daemon. It creates a lab without nodes and executes requests until one says "down" or ctx ends. It then ends
// all nodes and removes cfg.Dir.
func Serve(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &server{cfg: cfg, end: cancel, proxies: map[string]net.Listener{}, frozen: map[string]bool{}, faults: map[string]string{}}
	if err := s.open(ctx); err != nil {
		return err
	}
	l, err := net.Listen("unix", filepath.Join(cfg.Dir, socket))
	if err != nil {
		return errors.Join(err, s.lab.Close())
	}
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		c, err := l.Accept()
		if err != nil {
			break
		}
		go s.serve(ctx, c)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.proxies {
		d.Close()
	}
	return errors.Join(s.lab.Close(), os.RemoveAll(cfg.Dir))
}

// open creates the lab, with a network namespace for each node if that is possible. It records why anything is not possible.
func (s *server) open(ctx context.Context) (err error) {
	cfg := lab.Config{
		Binary: s.cfg.Binary, Dir: filepath.Join(s.cfg.Dir, "nodes"), Driver: s.cfg.Driver, Profile: s.cfg.Profile,
		FirstPort: s.cfg.Port, Uplinks: true,
	}

	var badEngine error
	if s.cfg.Driver == "docker" {
		badEngine = lab.CheckLocalEngine(ctx)
	}

	switch {
	case len(s.cfg.Places) > 0:
		cfg.Places = s.cfg.Places
	case badEngine != nil:
		s.noNetwork = fmt.Errorf("the nodes share the network of this machine: %w", badEngine)
	case lab.ProbeNetwork() != nil:
		s.noNetwork = requires("giving each node its own network", lab.ProbeNetwork())
		s.noFirewall = requires("dropping packets", lab.ProbeFirewall())
	default:
		s.noFirewall = requires("dropping packets", lab.ProbeFirewall())
		cfg.Network = true
		s.lab, err = lab.NewLab(cfg)
		if err == nil {
			return nil
		}
		s.noNetwork = fmt.Errorf("the nodes do not have separate networks: %w", err)
		cfg.Network = false
	}

	s.noFirewall = cmp.Or(s.noFirewall, s.noNetwork)
	s.lab, err = lab.NewLab(cfg)
	return err
}

// requires returns an error that says that what requires the thing that a probe has found missing, or nil if nothing is missing.
func requires(what string, missing error) error {
	switch {
	case missing == nil:
		return nil
	case errors.Is(missing, lab.ErrRoot):
		return fmt.Errorf("%s requires %w (remove this lab, then run: sudo orch lab up)", what, missing)
	}
	return fmt.Errorf("%s requires %w", what, missing)
}

func (s *server) serve(ctx context.Context, c net.Conn) {
	defer c.Close()
	var o Request
	if json.NewDecoder(c).Decode(&o) != nil {
		return
	}
	if o.Do == "down" { // without the mutex, so that it cancels a slow request instead of waiting for it
		_ = json.NewEncoder(c).Encode(Response{Nodes: []Node{}}) // if the client has gone, nobody needs it
		s.end()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := Response{}
	if err := s.do(ctx, o); err != nil {
		a.Error = err.Error()
	} else if o.Do == "unplug" && s.noFirewall != nil {
		a.Warning = lab.FreezeWarning(s.noFirewall)
	}
	a.Nodes = s.nodes()
	_ = json.NewEncoder(c).Encode(a) // if the client has gone, nobody needs it
}

func (s *server) do(ctx context.Context, o Request) error {
	switch o.Do {
	case "list":
		return nil
	case "add":
		return s.add(ctx, o.Count)
	case "heal":
		return s.heal(ctx)
	}
	nodes, err := s.named(o.Nodes)
	if err != nil {
		return err
	}
	if o.Do == "cut" {
		return s.cut(ctx, nodes, o)
	}
	if o.Do == "unplug" {
		return s.lab.UnplugHosts(ctx, func() {}, nodes...)
	}
	for _, n := range nodes {
		switch o.Do {
		case "kill":
			err = s.lab.KillHost(ctx, n)
			s.frozen[n.Name] = false
		case "freeze":
			err = s.lab.FreezeHost(ctx, n)
			s.frozen[n.Name] = err == nil
		case "slow":
			err = s.slow(ctx, n, o.Delay)
		default:
			err = fmt.Errorf("the lab cannot %s: it was started by a different version of orch", o.Do)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *server) add(ctx context.Context, count int) error {
	if err := s.lab.Start(ctx, count); err != nil {
		return err
	}
	for _, n := range s.lab.Nodes() {
		if s.noNetwork == nil && s.proxies[n.Name] == nil {
			if err := s.openProxy(n); err != nil {
				return err
			}
		}
	}

	if len(s.lab.Nodes()) == 1 { // a single node need not wait for others
		return nil
	}
	return lab.Pause(ctx, lab.WarmUp)
}

// openProxy makes the API of a node in its own network namespace, which is a Unix socket, reachable at a free loopback port.
func (s *server) openProxy(n *lab.Node) error {
	var l net.Listener
	var err error
	for port := s.cfg.Port; port < s.cfg.Port+1000; port++ {
		l, err = lab.ListenUnclaimed(port)
		if err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	s.proxies[n.Name] = l
	go func() { _ = newProxy(strings.TrimPrefix(n.APIAddr(), "unix://")).Serve(l) }() // it returns when l is closed
	return nil
}

// named returns the lab's nodes with the given names, and fails if one does not exist.
func (s *server) named(names []string) ([]*lab.Node, error) {
	var out []*lab.Node
	all := s.lab.Nodes()
	for _, name := range names {
		i := slices.IndexFunc(all, func(n *lab.Node) bool { return n.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("node %.80q not found: the lab has n1 to n%d; for a random node, use any", name, len(all))
		}
		out = append(out, all[i])
	}
	return out, nil
}

func (s *server) cut(ctx context.Context, from []*lab.Node, o Request) error {
	if s.noFirewall != nil {
		return s.noFirewall
	}
	to, err := s.named(o.Others)
	if err != nil {
		return err
	}
	if len(to) == 0 {
		to = slices.DeleteFunc(s.lab.Nodes(), func(n *lab.Node) bool { return slices.Contains(from, n) })
	}
	c := &lab.Cut{From: from, To: to, BothWays: !o.OneWay, Loss: lab.Silence}
	if err := s.lab.Cut(ctx, c); err != nil {
		return err
	}
	for _, n := range from {
		s.note(n, "cut off from", to)
	}
	for _, n := range to {
		if !o.OneWay {
			s.note(n, "cut off from", from)
		}
	}
	return nil
}

func (s *server) note(n *lab.Node, what string, others []*lab.Node) {
	for _, o := range others {
		what += " " + o.Name
	}
	s.faults[n.Name] = strings.TrimPrefix(s.faults[n.Name]+", "+what, ", ")
}

func (s *server) slow(ctx context.Context, n *lab.Node, by time.Duration) error {
	if s.noNetwork != nil {
		return s.noNetwork
	}
	if err := s.lab.Slow(ctx, n, by); err != nil {
		return err
	}
	s.note(n, "slow by "+by.String(), nil)
	return nil
}

// heal undoes all faults: it mends the links, thaws frozen nodes and restarts dead ones. It returns when all nodes see each other.
func (s *server) heal(ctx context.Context) error {
	if s.noNetwork == nil {
		if err := s.lab.Mend(ctx); err != nil {
			return err
		}
	}
	var dead []*lab.Node
	for _, n := range s.lab.Nodes() {
		var err error
		if s.noNetwork == nil {
			err = s.lab.Slow(ctx, n, 0)
		}
		if !n.Alive() {
			dead = append(dead, n)
		} else if s.frozen[n.Name] {
			err = errors.Join(err, s.lab.ThawHost(ctx, n))
		}
		if err != nil {
			return err
		}
	}
	clear(s.faults)
	clear(s.frozen)
	if err := s.lab.Restart(ctx, dead...); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, healWait) // a node that was put out of the cluster never sees the others
	defer cancel()
	return s.lab.AwaitReady(ctx)
}

// healWait is how long the nodes have to see each other once all faults have ended.
const healWait = time.Minute

// nodes returns the state of each node of the lab.
func (s *server) nodes() []Node {
	out := []Node{}
	for _, n := range s.lab.Nodes() {
		node := Node{Name: n.Name, State: s.state(n), API: n.APIAddr(), Fault: s.faults[n.Name], Address: cmp.Or(n.UplinkAddr(), n.Addr())}
		if public := n.PublicAddr(); public != "" && public != n.Addr() {
			node.Address += " behind " + public
		}
		if d := s.proxies[n.Name]; d != nil {
			node.API = d.Addr().String()
		}
		out = append(out, node)
	}
	return out
}

// state returns the value of [Node.State].
func (s *server) state(n *lab.Node) string {
	switch {
	case n.Unplugged() && s.lab.CanUnplug():
		return "unplugged"
	case !n.Running():
		return "dead"
	case n.Unplugged() || s.frozen[n.Name]:
		return "frozen"
	}
	return "up"
}

// ErrNoLab means that no lab is up.
var ErrNoLab = errors.New("no lab is running")

// Call sends a request to the lab daemon in dir and waits until it is executed. It returns the response, also if
// the request failed, and [ErrNoLab] if no daemon is there.
func Call(ctx context.Context, dir string, o Request) (Response, error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", filepath.Join(dir, socket))
	if err != nil {
		return Response{}, cmp.Or(ctx.Err(), ErrNoLab)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	var a Response
	if err = json.NewEncoder(c).Encode(o); err == nil {
		err = json.NewDecoder(c).Decode(&a)
	}
	switch {
	case ctx.Err() != nil:
		return Response{}, ctx.Err()
	// A daemon that is ending had the socket, and never read the request.
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return Response{}, ErrNoLab
	case err != nil:
		return Response{}, fmt.Errorf("the lab has stopped: %w", err)
	case a.Error != "":
		return a, errors.New(a.Error)
	}
	return a, nil
}
