package discover

import (
	"bytes"
	"encoding/base64"
	"net/netip"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

var fuzzKey = bytes.Repeat([]byte{1}, 32)

// FuzzPacket reads what anybody on the network can send. Without the key, no change of a packet makes
// it say something else, and no packet is for another cluster too.
func FuzzPacket(f *testing.F) {
	asked, node := nonce{3, 4, 5}, Node{Name: "node-1", Addr: netip.MustParseAddrPort("192.0.2.1:7071")}
	question, err := packQuestion(fuzzKey, asked)
	testkit.Must(f, err)
	answer, err := packAnswer(fuzzKey, asked, node)
	testkit.Must(f, err)
	const header = 12
	for _, packet := range [][]byte{question, answer} {
		f.Add(packet)
		f.Add(packet[:header])
		f.Add(append(packet[:header:header], 0xc0, header)) // a name that points to itself
	}
	foreign := bytes.Repeat([]byte{2}, 32)
	f.Fuzz(func(t *testing.T, packet []byte) {
		if got, ok := readQuestion(fuzzKey, packet); ok && got != asked {
			t.Errorf("read the question %x, want %x or none", got, asked)
		}
		if got, ok := readAnswer(fuzzKey, asked, packet); ok && got != node {
			t.Errorf("read the answer %+v, want %+v or none", got, node)
		}
		_, isQuestion := readQuestion(foreign, packet)
		if _, isAnswer := readAnswer(foreign, asked, packet); isQuestion || isAnswer {
			t.Error("another cluster takes the packet for its own")
		}
	})
}

// FuzzSealedAnswer reads what a machine with the key says about itself. A node that is found can be dialled.
func FuzzSealedAnswer(f *testing.F) {
	for _, s := range []string{`{"name":"n1","addr":"192.0.2.1:7071"}`, `{"addr":"[fe80::1%eth0]:1"}`,
		`{"addr":"192.0.2.1:0"}`, `{"addr":""}`, `null`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, plain []byte) {
		box, err := answerBox(fuzzKey, nonce{})
		testkit.Must(t, err)
		node, err := openAnswer(fuzzKey, nonce{}, base64.RawStdEncoding.EncodeToString(box.Seal(nil, nil, plain, nil)))
		if err != nil {
			return
		}
		if !node.Addr.IsValid() || node.Addr.Port() == 0 {
			t.Errorf("found %+v, want an address with a port", node)
		}
		if packet, err := packAnswer(fuzzKey, nonce{}, node); err == nil { // unless it is too long
			if got, ok := readAnswer(fuzzKey, nonce{}, packet); !ok || got != node {
				t.Errorf("packed and read again: got %+v, %v, want %+v", got, ok, node)
			}
		}
	})
}

// FuzzParseName checks that a name is read back as it is written.
func FuzzParseName(f *testing.F) {
	for _, s := range []string{"dns:nodes.example.org", "dns:_orch._udp.example.org.:7071", "dns:7071", "dns:a:0", "dns::1", "dns:7:07"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		name, ok, err := ParseName(text)
		if !ok || err != nil {
			return
		}
		if got, ok, err := ParseName(name.String()); got != name || !ok || err != nil {
			t.Errorf("ParseName(%q) = %+v, %v, %v, want %+v", name, got, ok, err, name)
		}
	})
}
