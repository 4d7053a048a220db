package httpproxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/exitae337/orchestergo/api/testkit"
)

// listen serves the proxy on loopback, and returns the address.
func (r *rig) listen(secure bool) string {
	l := testkit.Listen(r.t)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			r.Serve(c, secure)
		}
	}()
	return l.Addr().String()
}

// textCodec sends strings as messages, so that the tests need no generated code.
type textCodec struct{}

func (textCodec) Name() string                  { return "text" }
func (textCodec) Marshal(v any) ([]byte, error) { return []byte(v.(string)), nil }

func (textCodec) Unmarshal(data []byte, v any) error {
	*v.(*string) = string(data)
	return nil
}

// A grpcRig is a client and a server of gRPC, with the proxy between them.
type grpcRig struct {
	*rig
	ctx    context.Context
	conn   *grpc.ClientConn
	server *grpc.Server
	ended  chan error // why a call of Wait has ended on the server
}

// overGRPC runs a test with and without TLS.
func overGRPC(t *testing.T, test func(*testing.T, *grpcRig)) {
	for name, secure := range map[string]bool{"TLS": true, "h2c": false} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Soon)
			defer cancel()
			g := &grpcRig{rig: newRig(t, 100), ctx: ctx, ended: make(chan error, 1)}
			g.server = newGRPCServer(g.serve)
			l := testkit.Listen(t)
			go g.server.Serve(l)
			defer g.server.Stop()

			g.connect(g.listen(secure), l.Addr().String(), secure)
			defer g.conn.Close()
			test(t, g)
		})
	}
}

func newGRPCServer(handler grpc.StreamHandler) *grpc.Server {
	return grpc.NewServer(grpc.ForceServerCodec(textCodec{}), grpc.UnknownServiceHandler(handler))
}

// connect routes the site to the task, and creates a client for the proxy at that address.
func (g *grpcRig) connect(address, task string, secure bool, options ...grpc.DialOption) {
	route := to("", task)
	route.H2C = true
	g.set(Site{"shop.test", !secure, []Route{route}})

	security := insecure.NewCredentials()
	if secure {
		security = credentials.NewClientTLSFromCert(g.roots, "")
	}
	options = append(options, grpc.WithTransportCredentials(security), grpc.WithNoProxy(),
		grpc.WithAuthority("shop.test"), grpc.WithDefaultCallOptions(grpc.ForceCodec(textCodec{})))

	conn, err := grpc.NewClient("passthrough:///"+address, options...)
	testkit.Must(g.t, err)
	g.conn = conn
}

// serve is the server. Echo answers each message, Split each word, and Join all messages at the end. The message "fail" ends any call.
func (g *grpcRig) serve(_ any, s grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(s)
	s.SetTrailer(metadata.MD{"note-bin": metadata.ValueFromIncomingContext(s.Context(), "note-bin")})
	if method == "/test/Wait" {
		_, hasDeadline := s.Context().Deadline()
		_ = s.SendHeader(metadata.Pairs("deadline", fmt.Sprint(hasDeadline)))
		<-s.Context().Done()
		g.ended <- s.Context().Err()
		return nil
	}
	var all []string
	for text := ""; s.RecvMsg(&text) == nil; all = append(all, text) {
		switch {
		case text == "fail":
			return status.Error(codes.NotFound, "100 % weg, schön")
		case method == "/test/Echo":
			_ = s.SendMsg(text)
		case method == "/test/Split":
			for word := range strings.FieldsSeq(text) {
				_ = s.SendMsg(word)
			}
		}
	}
	if method == "/test/Join" {
		return s.SendMsg(strings.Join(all, "+"))
	}
	return nil
}

// open begins a call, and sends messages.
func (g *grpcRig) open(ctx context.Context, method string, messages ...string) grpc.ClientStream {
	s, err := g.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/test/"+method)
	testkit.Must(g.t, err)
	for _, m := range messages {
		testkit.Must(g.t, s.SendMsg(m))
	}
	return s
}

// receiveAll returns the remaining messages of a call, and its code.
func receiveAll(s grpc.ClientStream) string {
	var all []string
	for {
		var text string
		if err := s.RecvMsg(&text); errors.Is(err, io.EOF) {
			return fmt.Sprint(all, codes.OK)
		} else if err != nil {
			return fmt.Sprint(all, status.Code(err))
		}
		all = append(all, text)
	}
}

func TestGRPCUnary(t *testing.T) {
	overGRPC(t, func(t *testing.T, g *grpcRig) {
		ctx := metadata.AppendToOutgoingContext(g.ctx, "note-bin", "\x00\xff")
		for _, text := range []string{"", "hello", strings.Repeat("0123456789", 300_000), "fail"} {
			var got string
			var trailer metadata.MD
			err := g.conn.Invoke(ctx, "/test/Echo", text, &got, grpc.Trailer(&trailer))
			g.is("the trailer", fmt.Sprint(trailer["note-bin"]), "[\x00\xff]")
			if text == "fail" {
				g.is("an error", fmt.Sprint(err), "NotFound desc = 100 % weg, schön")
			} else if err != nil || got != text {
				t.Errorf("got %.20q of %d bytes and %v, want %.20q of %d", got, len(got), err, text, len(text))
			}
		}
	})
}

func TestGRPCStreams(t *testing.T) {
	overGRPC(t, func(t *testing.T, g *grpcRig) {
		s := g.open(g.ctx, "Split", "a b c")
		testkit.Must(t, s.CloseSend())
		g.is("from the server", receiveAll(s), "[a b c] OK")

		s = g.open(g.ctx, "Join", "a", "b", "c")
		testkit.Must(t, s.CloseSend())
		g.is("from the client", receiveAll(s), "[a+b+c] OK")

		s = g.open(g.ctx, "Echo")
		for _, want := range []string{"a", "b"} {
			var got string
			testkit.Must(t, s.SendMsg(want))
			testkit.Must(t, s.RecvMsg(&got))
			g.is("in turns", got, want)
		}
		testkit.Must(t, s.SendMsg("fail"))
		g.is("an error while the client may send more", receiveAll(s), "[] NotFound")
		g.is("the same without a header", receiveAll(g.open(g.ctx, "Echo", "fail")), "[] NotFound")
	})
}

func TestGRPCCallEndsWithEitherSide(t *testing.T) {
	overGRPC(t, func(t *testing.T, g *grpcRig) {
		ctx, cancel := context.WithCancel(g.ctx)
		header, err := g.open(ctx, "Wait").Header()
		cancel()
		g.is("the server has the deadline", fmt.Sprint(header["deadline"], err), "[true] <nil>")
		g.is("the server, when the client cancels", fmt.Sprint(<-g.ended), "context canceled")
		testkit.Must(t, g.ctx.Err())

		s := g.open(g.ctx, "Echo", "a")
		testkit.Must(t, s.RecvMsg(new(string)))
		g.server.Stop()
		g.is("the client, when the server dies", receiveAll(s), "[] Internal") // the code of a stream that is reset
	})
}

// serveTenCalls serves gRPC on a connection, and ends it gracefully while further calls arrive.
func (g *grpcRig) serveTenCalls(proxy net.Conn) {
	var calls atomic.Int32
	var server *grpc.Server
	server = newGRPCServer(func(service any, s grpc.ServerStream) error {
		if calls.Add(1) == 10 {
			go server.GracefulStop()

			// This call outlasts the final GOAWAY. Without an open call, the gRPC server may close the
			// connection on a call that it has just accepted, which no proxy may repeat.
			time.Sleep(time.Millisecond)
		}
		return g.serve(service, s)
	})
	defer server.Stop()

	// Both sides write first, which needs a buffer.
	l := bufconn.Listen(1 << 16)
	go server.Serve(l)
	conn, err := l.Dial()
	if err != nil {
		g.t.Error(err)
		return
	}

	go func() {
		defer conn.Close()
		_, _ = io.Copy(conn, proxy)
	}()
	_, _ = io.Copy(proxy, conn)
}

// The server counts calls and the time is virtual, so a slow host causes neither more renewals nor timeouts.
func TestGRPCServerRenewsItsConnections(t *testing.T) {
	for _, secure := range []bool{true, false} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			g := &grpcRig{rig: r}
			g.rawTask("web", g.serveTenCalls)

			dial := func(context.Context, string) (net.Conn, error) { return g.dial(stranger, secure), nil }
			g.connect("proxy", "web", secure, grpc.WithContextDialer(dial))
			defer g.conn.Close()

			var all sync.WaitGroup
			for range 8 {
				all.Go(func() {
					for i := range 100 {
						var got string
						if err := g.conn.Invoke(t.Context(), "/test/Echo", fmt.Sprint(i), &got); err != nil || got != fmt.Sprint(i) {
							t.Errorf("TLS %t: got %q and %v, want %d", secure, got, err, i)
						}
					}
				})
			}
			all.Wait()
		})
	}
}
