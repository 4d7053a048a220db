package discover_test

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/discover"
)

var (
	key     = bytes.Repeat([]byte{1}, 32)
	foreign = bytes.Repeat([]byte{2}, 32)
	n1      = discover.Node{Name: "node-1", Addr: netip.MustParseAddrPort("192.0.2.1:7071")}
)

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		testkit.Must(t, err)
		return v
	}
}

func TestQuestion(t *testing.T) {
	number := discover.Number{3, 4, 5}
	packet := must[[]byte](t)(discover.PackQuestion(key, number))
	if got, ok := discover.ReadQuestion(key, packet); !ok || got != number {
		t.Errorf("with the key: got %x, %v, want %x", got, ok, number)
	}
	if _, ok := discover.ReadQuestion(foreign, packet); ok {
		t.Error("another cluster takes the question for its own")
	}
	if _, ok := discover.ReadAnswer(key, number, packet); ok {
		t.Error("a question is read as an answer")
	}
}

func TestAnswer(t *testing.T) {
	long := discover.Node{Name: strings.Repeat("n", 63), Addr: netip.MustParseAddrPort("[2001:db8:1111:2222:3333:4444:5555:6666]:65535")}
	for _, node := range []discover.Node{n1, long} {
		packet := must[[]byte](t)(discover.PackAnswer(key, discover.Number{7}, node))
		if got, ok := discover.ReadAnswer(key, discover.Number{7}, packet); !ok || got != node {
			t.Errorf("got %+v, %v, want %+v", got, ok, node)
		}
		if _, ok := discover.ReadAnswer(key, discover.Number{8}, packet); ok {
			t.Error("the answer fits another question")
		}
		if _, ok := discover.ReadAnswer(foreign, discover.Number{7}, packet); ok {
			t.Error("another key opens the answer")
		}
		// Sealed text is base64. By chance it can show a short name, but never a "-", "." or ":".
		if bytes.Contains(packet, []byte(node.Name)) || bytes.Contains(packet, []byte(node.Addr.Addr().String())) {
			t.Errorf("the packet shows the node: %q", packet)
		}
	}
	if _, err := discover.PackAnswer(key, discover.Number{}, discover.Node{Name: strings.Repeat("n", 200), Addr: n1.Addr}); err == nil {
		t.Error("an answer that does not fit has no error")
	}
}

// Others on the network send what they like to the port. Changed packets of ours must not be taken
// for whole ones either.
func TestStrangePackets(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	number := discover.Number{9}
	question := must[[]byte](t)(discover.PackQuestion(key, number))
	answer := must[[]byte](t)(discover.PackAnswer(key, number, n1))
	for range 20_000 {
		for _, whole := range [][]byte{question, answer} {
			b := bytes.Clone(whole[:random.IntN(len(whole)+1)])
			for range random.IntN(3) {
				if len(b) > 0 {
					b[random.IntN(len(b))] = byte(random.Uint32())
				}
			}
			if got, ok := discover.ReadQuestion(key, b); ok && got != number {
				t.Fatalf("%x is read as question %x", b, got)
			}
			if got, ok := discover.ReadAnswer(key, number, b); ok && got != n1 {
				t.Fatalf("%x is read as answer %+v", b, got)
			}
		}
	}
	printer := new(dns.Msg).SetQuestion("_ipp._tcp.local.", dns.TypePTR)
	if _, ok := discover.ReadQuestion(key, must[[]byte](t)(printer.Pack())); ok {
		t.Error("a question for printers is read as ours")
	}
}

func TestAnswersAreLimited(t *testing.T) {
	var b discover.Budget
	now := time.Unix(100, 0)
	for i := range discover.MaxAnswers + 1 {
		if got, want := discover.Take(&b, now), i < discover.MaxAnswers; got != want {
			t.Fatalf("answer %d of a second: %v, want %v", i+1, got, want)
		}
	}
	if !discover.Take(&b, now.Add(time.Second)) {
		t.Error("there is no answer in the next second")
	}
}
