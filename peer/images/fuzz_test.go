package images_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	findProtocol  = "/orch/images/find/1"
	fetchProtocol = "/orch/images/fetch/1"
	takeProtocol  = "/orch/images/take/1"
)

var anyFrame = wire.Limits{Bytes: wire.MaxFrame, Elements: 4096}

// frames returns the messages as they are sent, each after its length.
func frames(messages ...string) (b []byte) {
	for _, m := range messages {
		b = append(binary.AppendUvarint(b, uint64(len(m))), m...)
	}
	return b
}

// pair is a node, and another one that sends it raw bytes.
type pair struct {
	*node
	other p2ptest.TunnelHost
	root  string // has the directory of the node, and nothing else
}

// withPair runs a test in virtual time, where the pauses between attempts cost nothing.
func withPair(t *testing.T, test func(*testing.T, pair)) {
	t.Helper()
	testkit.InVirtualTime(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // for the goroutines of the closed hosts to end
		network := memnet.New(1)
		open := func(name string) p2ptest.TunnelHost {
			key, _, err := crypto.GenerateEd25519Key(strings.NewReader(fmt.Sprintf("%32s", name)))
			testkit.Must(t, err)
			h, err := network.Node(name).Host(key)
			testkit.Must(t, err)
			t.Cleanup(func() { _ = h.Close() })
			l, err := tunnel.Open(tunnel.Config{
				Host: h, Data: p2p.Config{Transport: network.Node(name).HostTransport}, Log: testkit.NoPanics(t),
			})
			testkit.Must(t, err)
			t.Cleanup(func() { _ = l.Close() })
			return p2ptest.TunnelHost{Host: h, Tunnel: l}
		}
		own, p := open("own"), pair{other: open("other"), root: t.TempDir()}
		p2ptest.Connect(t, p.other.Host, own.Host)
		p.node = &node{engine: newEngine(), host: own.Host, dir: filepath.Join(p.root, "data", "images")}
		p.Images = images.Open(images.Config{
			Dir: p.dir, Arch: "amd64", Engine: p.engine, Tunnel: own.Tunnel, NameOf: peer.ID.String, Log: testkit.Quiet(),
		})
		test(t, p)
	})
}

// ask sends a request to the node, and returns the frames of its answer.
func (p pair) ask(t *testing.T, id protocol.ID, request []byte) (answer [][]byte) {
	t.Helper()
	s, err := p.other.Tunnel.Open(t.Context(), p.host.ID(), anyFrame, id)
	testkit.Must(t, err)
	defer s.Close()
	_, _ = s.Write(frames(string(request))) // the node may reset the stream at any time
	for {
		b, err := s.NextBytes()
		if err != nil {
			return answer
		}
		answer = append(answer, bytes.Clone(b))
	}
}

// answerWith makes the other node send the same bytes for any request, the first few times.
func (p pair) answerWith(id protocol.ID, answer []byte) {
	left := make(chan struct{}, 3) // a node goes on asking as long as it gets data
	p.other.Tunnel.Handle(id,
		p2p.Handler{Streams: p2p.NewStreamLimit(8, 8), Limits: anyFrame, Serve: func(_ context.Context, s *p2p.Stream) error {
			if _, err := s.NextBytes(); err != nil {
				return err
			}
			select {
			case left <- struct{}{}:
				_, err := s.Write(answer)
				return err
			default:
				return io.EOF
			}
		}})
}

// TestTransferEndsIfItGetsNoFurther has a source that starts again each time, and always breaks off at the same place.
func TestTransferEndsIfItGetsNoFurther(t *testing.T) {
	withPair(t, func(t *testing.T, p pair) {
		var requests atomic.Int32
		serve := func(_ context.Context, s *p2p.Stream) error {
			requests.Add(1)
			_, _ = s.NextBytes()
			_, err := s.Write(frames(`{}`, "the first bytes"))
			return err
		}
		p.other.Tunnel.Handle(fetchProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(8, 8), Limits: anyFrame, Serve: serve})

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		source := images.Source{Node: p.other.Host.ID(), ID: idOf(nil)}
		if err := p.Transfer(ctx, "app:1", []images.Source{source}, func(string) {}); err == nil || ctx.Err() != nil {
			t.Errorf("got %v after %d requests, want that the transfer gives up", err, requests.Load())
		}
	})
}

// FuzzFetchQuestion checks that a node sends a whole archive, or the rest of one whose start the other
// node has, and nothing else.
func FuzzFetchQuestion(f *testing.F) {
	archive := []byte("the layers of an image")
	id := idOf(archive)
	f.Add(fmt.Appendf(nil, `{"id":%q}`, id))
	f.Add(fmt.Appendf(nil, `{"id":%q,"have":4,"sum":%q}`, id, strings.TrimPrefix(idOf(archive[:4]), "sha256:")))
	f.Add(fmt.Appendf(nil, `{"id":%q,"have":-1,"sum":%q}`, id, strings.TrimPrefix(idOf(nil), "sha256:")))
	f.Add(fmt.Appendf(nil, `{"id":%q,"have":9000}`, id))
	f.Add([]byte(`{"id":"web","name":"web","arch":"amd64"}`))
	f.Fuzz(func(t *testing.T, request []byte) {
		withPair(t, func(t *testing.T, p pair) {
			p.has[id], p.names["web"] = archive, id
			if found := p.ask(t, findProtocol, request); len(found) > 0 && string(found[0]) != "{}" &&
				!bytes.Contains(found[0], []byte(id)) {
				t.Errorf("the node has found %s, want %s or nothing", found[0], id)
			}
			answer := p.ask(t, fetchProtocol, request)
			if len(answer) < 3 { // the head, data and the end
				return
			}
			var asked struct{ Sum string }
			var head struct{ From int }
			testkit.Must(t, json.Unmarshal(request, &asked))
			testkit.Must(t, json.Unmarshal(answer[0], &head))
			if head.From < 0 || head.From > len(archive) || head.From > 0 && idOf(archive[:head.From]) != "sha256:"+asked.Sum {
				t.Fatalf("the node leaves out %d bytes, which the other does not have", head.From)
			}
			if got, want := bytes.Join(answer[1:], nil), archive[head.From:]; !bytes.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	})
}

// FuzzTake tells a node to take an image, and answers its requests with anything. The node writes only
// in its directory, and names only an image that its engine has.
func FuzzTake(f *testing.F) {
	const archive = "the layers of an image"
	take := func(id string) []byte {
		b, err := json.Marshal(map[string]any{"name": "web", "image": runtime.Image{ID: id, Size: int64(len(archive)), Arch: "amd64"}})
		testkit.Must(f, err)
		return b
	}
	id := idOf([]byte(archive))
	f.Add(take(id), frames(`{}`, archive[:4], archive[4:], ""))
	f.Add(take(id), frames(`{"from":-7}`, "another image", ""))
	f.Add(take(id), frames(`{"busy":true}`))
	f.Add(take(id), frames(`{"error":"no such image","done":true,"image":{}}`))
	f.Add(take("../outside"), frames(`{}`, "a part"))
	f.Fuzz(func(t *testing.T, request, answer []byte) {
		withPair(t, func(t *testing.T, p pair) {
			for _, id := range []protocol.ID{findProtocol, fetchProtocol, takeProtocol} {
				p.answerWith(id, answer)
			}
			other := p.other.Host.ID()
			if found := p.Find(t.Context(), "web", []peer.ID{other}); len(found) > 1 || len(found) == 1 && found[0].Node != other {
				t.Errorf("found %+v, want at most the node that was asked", found)
			}
			if err := p.Push(t.Context(), other, "web", runtime.Image{ID: id}, func(string) {}); err != nil && len(err.Error()) > 2000 {
				t.Errorf("Push fails with %d bytes, want a few words", len(err.Error()))
			}

			said := p.ask(t, takeProtocol, request)
			if done := len(said) > 0 && string(said[len(said)-1]) == `{"done":true}`; done != (len(p.names) == 1) {
				t.Errorf("the node has said %q, and has the names %v", said, p.names)
			}
			for name, id := range p.names {
				if _, ok := p.has[id]; !ok {
					t.Errorf("%q names the image %q, which the engine does not have", name, id)
				}
			}
			testkit.Must(t, filepath.WalkDir(p.root, func(path string, d os.DirEntry, err error) error {
				if err == nil && !d.IsDir() && filepath.Dir(path) != p.dir {
					t.Errorf("the node has written %s, outside %s", path, p.dir)
				}
				return err
			}))
		})
	})
}
