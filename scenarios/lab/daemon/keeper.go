package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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

// Config is the configuration of a lab that is kept.
type Config struct {
	Binary string // the orch that the nodes run
	Dir    string // for the socket, and for all files of the lab
	Driver string // for tasks: "process" or "docker"
	Port   int    // the API of the first node; the others have the next free ones
}

// An Order is what a keeper is asked to do. Nodes are names.
type Order struct {
	Do     string        `json:"do"` // add, kill, freeze, cut, slow, heal, list or down
	Count  int           `json:"count,omitempty"`
	Nodes  []string      `json:"nodes,omitempty"`
	Others []string      `json:"others,omitempty"` // the other side of a cut; nil is all nodes that Nodes lacks
	OneWay bool          `json:"one_way,omitempty"`
	Delay  time.Duration `json:"delay,omitempty"`
}

// A Node is how a node of the lab stands.
type Node struct {
	Name  string `json:"name"`
	State string `json:"state"` // up, frozen, dead
	API   string `json:"api"`
	Fault string `json:"fault,omitempty"` // of its link
}

// answer is what a keeper says to an order.
type answer struct {
	Nodes []Node `json:"nodes"`
	Error string `json:"error,omitempty"`
}

// keeper keeps one lab.
type keeper struct {
	cfg    Config
	lab    *lab.Lab
	wired  error // why links cannot be cut; nil if they can
	doors  map[string]net.Listener
	end    context.CancelFunc
	mu     sync.Mutex // held while an order is carried out; guards what follows
	frozen map[string]bool
	faults map[string]string // of links, by the name of the node
}

// socket is the name of the keeper's socket in Config.Dir.
const socket = "keeper.sock"

// Keep makes a lab without nodes and takes orders until one of them ends the lab, or ctx ends.
func Keep(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	k := &keeper{cfg: cfg, end: cancel, doors: map[string]net.Listener{}, frozen: map[string]bool{}, faults: map[string]string{}}
	if err := k.open(); err != nil {
		return err
	}
	l, err := net.Listen("unix", filepath.Join(cfg.Dir, socket))
	if err != nil {
		return errors.Join(err, k.lab.Close())
	}
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		c, err := l.Accept()
		if err != nil {
			break
		}
		go k.serve(ctx, c)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, d := range k.doors {
		d.Close()
	}
	return errors.Join(k.lab.Close(), os.RemoveAll(cfg.Dir))
}

// open makes the lab: with networks of its own if that is possible.
func (k *keeper) open() (err error) {
	cfg := lab.Config{Binary: k.cfg.Binary, Dir: filepath.Join(k.cfg.Dir, "nodes"), Driver: k.cfg.Driver, FirstPort: k.cfg.Port}
	switch {
	case k.cfg.Driver == "docker":
		k.wired = errors.New("the nodes of a lab with containers share the network of this machine")
	case os.Geteuid() != 0:
		k.wired = errors.New("networks for the nodes need root: end this lab, and make it with sudo orch lab up")
	default:
		cfg.Network = true
		if k.lab, err = lab.NewLab(cfg); err == nil {
			return nil
		}
		k.wired = fmt.Errorf("the nodes have no networks of their own: %w", err)
		cfg.Network = false
	}
	k.lab, err = lab.NewLab(cfg)
	return err
}

func (k *keeper) serve(ctx context.Context, c net.Conn) {
	defer c.Close()
	var o Order
	if json.NewDecoder(c).Decode(&o) != nil {
		return
	}
	if o.Do == "down" { // it does not wait for an order that takes long, but ends that
		_ = json.NewEncoder(c).Encode(answer{Nodes: []Node{}}) // if the client has gone, nobody needs it
		k.end()
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	a := answer{}
	if err := k.do(ctx, o); err != nil {
		a.Error = err.Error()
	}
	a.Nodes = k.nodes()
	_ = json.NewEncoder(c).Encode(a) // if the client has gone, nobody needs it
}

func (k *keeper) do(ctx context.Context, o Order) error {
	switch o.Do {
	case "list":
		return nil
	case "add":
		return k.add(ctx, o.Count)
	case "heal":
		return k.heal(ctx)
	}
	nodes, err := k.named(o.Nodes)
	if err != nil {
		return err
	}
	if o.Do == "cut" {
		return k.cut(ctx, nodes, o)
	}
	for _, n := range nodes {
		switch o.Do {
		case "kill":
			err = k.lab.KillHost(ctx, n)
			k.frozen[n.Name] = false
		case "freeze":
			err = k.lab.FreezeHost(ctx, n)
			k.frozen[n.Name] = err == nil
		case "slow":
			err = k.slow(ctx, n, o.Delay)
		default:
			err = fmt.Errorf("the lab cannot %s: it was started by another release of orch", o.Do)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *keeper) add(ctx context.Context, count int) error {
	if err := k.lab.Start(ctx, count); err != nil {
		return err
	}
	for _, n := range k.lab.Nodes() {
		if k.wired == nil && k.doors[n.Name] == nil {
			if err := k.openDoor(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// openDoor gives the API of a node, which is a Unix socket, a port on the loopback interface.
func (k *keeper) openDoor(n *lab.Node) error {
	var l net.Listener
	var err error
	for port := k.cfg.Port; port < k.cfg.Port+1000; port++ {
		if l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	k.doors[n.Name] = l
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go forward(c, strings.TrimPrefix(n.APIAddr(), "unix://"))
		}
	}()
	return nil
}

// forward connects a client with a Unix socket until both have ended.
func forward(client net.Conn, path string) {
	defer client.Close()
	api, err := net.Dial("unix", path)
	if err != nil {
		return
	}
	defer api.Close()
	go func() {
		_, _ = io.Copy(api, client)
		_ = api.(*net.UnixConn).CloseWrite()
	}()
	_, _ = io.Copy(client, api)
}

// named returns the nodes of these names.
func (k *keeper) named(names []string) ([]*lab.Node, error) {
	var out []*lab.Node
	all := k.lab.Nodes()
	for _, name := range names {
		i := slices.IndexFunc(all, func(n *lab.Node) bool { return n.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no node %.80q in the lab: it has n1 to n%d", name, len(all))
		}
		out = append(out, all[i])
	}
	return out, nil
}

func (k *keeper) cut(ctx context.Context, from []*lab.Node, o Order) error {
	if k.wired != nil {
		return k.wired
	}
	to, err := k.named(o.Others)
	if err != nil {
		return err
	}
	if len(to) == 0 {
		to = slices.DeleteFunc(k.lab.Nodes(), func(n *lab.Node) bool { return slices.Contains(from, n) })
	}
	c := &lab.Cut{From: from, To: to, BothWays: !o.OneWay, Loss: lab.Silence}
	if err := k.lab.Cut(ctx, c); err != nil {
		return err
	}
	for _, n := range from {
		k.note(n, "cut off from", to)
	}
	for _, n := range to {
		if !o.OneWay {
			k.note(n, "cut off from", from)
		}
	}
	return nil
}

func (k *keeper) note(n *lab.Node, what string, others []*lab.Node) {
	for _, o := range others {
		what += " " + o.Name
	}
	k.faults[n.Name] = strings.TrimPrefix(k.faults[n.Name]+", "+what, ", ")
}

func (k *keeper) slow(ctx context.Context, n *lab.Node, by time.Duration) error {
	if k.wired != nil {
		return k.wired
	}
	if err := k.lab.Slow(ctx, n, by); err != nil {
		return err
	}
	k.note(n, "slow by "+by.String(), nil)
	return nil
}

// heal ends all faults: it mends the links, and has frozen and dead nodes go on.
func (k *keeper) heal(ctx context.Context) error {
	if k.wired == nil {
		if err := k.lab.Mend(ctx); err != nil {
			return err
		}
	}
	var dead []*lab.Node
	for _, n := range k.lab.Nodes() {
		var err error
		if k.wired == nil {
			err = k.lab.Slow(ctx, n, 0)
		}
		if !n.Running() {
			dead = append(dead, n)
		} else if k.frozen[n.Name] {
			err = errors.Join(err, k.lab.ThawHost(ctx, n))
		}
		if err != nil {
			return err
		}
	}
	clear(k.faults)
	clear(k.frozen)
	if err := k.lab.Restart(ctx, dead...); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, healWait) // a node that was put out of the cluster never sees the others
	defer cancel()
	return k.lab.AwaitReady(ctx)
}

// healWait is how long the nodes have to see each other once all faults have ended.
const healWait = time.Minute

// nodes says how the nodes stand.
func (k *keeper) nodes() []Node {
	out := []Node{}
	for _, n := range k.lab.Nodes() {
		s := Node{Name: n.Name, State: "up", API: n.APIAddr(), Fault: k.faults[n.Name]}
		if d := k.doors[n.Name]; d != nil {
			s.API = d.Addr().String()
		}
		if k.frozen[n.Name] {
			s.State = "frozen"
		}
		if !n.Running() {
			s.State = "dead"
		}
		out = append(out, s)
	}
	return out
}

// ErrNoLab means that no lab is up.
var ErrNoLab = errors.New("no lab is up")

// Ask has the keeper in dir carry out an order. It returns how the nodes stand afterwards, also with an error.
func Ask(ctx context.Context, dir string, o Order) ([]Node, error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", filepath.Join(dir, socket))
	if err != nil {
		return nil, cmp.Or(ctx.Err(), ErrNoLab)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	var a answer
	if err = json.NewEncoder(c).Encode(o); err == nil {
		err = json.NewDecoder(c).Decode(&a)
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE): // nobody has read the order: a keeper that is ending still had the socket
		return nil, ErrNoLab
	case err != nil:
		return nil, fmt.Errorf("the lab has ended: %w", err)
	case a.Error != "":
		return a.Nodes, errors.New(a.Error)
	}
	return a.Nodes, nil
}
