package discover

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/miekg/dns"
)

// service is the suffix of the DNS names in mDNS queries.
const service = "._orch._udp.local."

// A Node is the content of an mDNS response.
type Node struct {
	Name string         `json:"name"`
	Addr netip.AddrPort `json:"addr"` // its advertised gossip address
}

// A nonce makes an mDNS query unique.
type nonce [16]byte

// derive returns 32 bytes that only those who have the key can compute.
func derive(key []byte, purpose string, n nonce) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(purpose))
	h.Write(n[:])
	return h.Sum(nil)
}

// questionName returns the DNS name that asks for the nodes of the cluster with this key.
func questionName(key []byte, n nonce) string {
	return hex.EncodeToString(n[:]) + "." + hex.EncodeToString(derive(key, "question", n)[:16]) + service
}

// packQuestion returns the packet that asks for the nodes of the cluster with this key.
func packQuestion(key []byte, n nonce) ([]byte, error) {
	m := dns.Msg{Question: []dns.Question{{Name: questionName(key, n), Qtype: dns.TypeTXT, Qclass: dns.ClassINET}}}
	return m.Pack()
}

// readQuestion returns the nonce of an mDNS query for the cluster with this key. Most packets on the
// port of mDNS are something else, and ok is false.
func readQuestion(key, packet []byte) (n nonce, ok bool) {
	var m dns.Msg
	if err := m.Unpack(packet); err != nil || m.Response || len(m.Question) != 1 {
		return n, false
	}
	name := m.Question[0].Name
	first, _, _ := strings.Cut(name, ".")
	b, err := hex.DecodeString(first)
	if err != nil || len(b) != len(n) {
		return n, false
	}
	copy(n[:], b)
	return n, hmac.Equal([]byte(name), []byte(questionName(key, n)))
}

// packAnswer returns the mDNS response of a node to the query with the nonce n.
func packAnswer(key []byte, n nonce, node Node) ([]byte, error) {
	plain, err := json.Marshal(node)
	if err != nil {
		return nil, err
	}
	box, err := answerBox(key, n)
	if err != nil {
		return nil, err
	}
	text := base64.RawStdEncoding.EncodeToString(box.Seal(nil, nil, plain, nil))
	if len(text) > 255 {
		return nil, fmt.Errorf("the mDNS response of node %.80q is too long", node.Name)
	}
	m := dns.Msg{Response: true, Authoritative: true, Answer: []dns.RR{&dns.TXT{
		// nobody asks for that name again
		Hdr: dns.RR_Header{Name: questionName(key, n), Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 1},
		Txt: []string{text},
	}}}
	return m.Pack()
}

// readAnswer returns the node that responds to the query with the nonce n. If the packet is something else, ok is false.
func readAnswer(key []byte, n nonce, packet []byte) (node Node, ok bool) {
	var m dns.Msg
	if err := m.Unpack(packet); err != nil || !m.Response || len(m.Answer) != 1 {
		return node, false
	}
	txt, is := m.Answer[0].(*dns.TXT)
	if !is || txt.Hdr.Name != questionName(key, n) {
		return node, false
	}
	node, err := openAnswer(key, n, strings.Join(txt.Txt, ""))
	return node, err == nil
}

func openAnswer(key []byte, n nonce, text string) (node Node, err error) {
	sealed, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return node, err
	}
	box, err := answerBox(key, n)
	if err != nil {
		return node, err
	}
	plain, err := box.Open(nil, nil, sealed, nil)
	if err != nil {
		return node, err
	}
	if err := json.Unmarshal(plain, &node); err != nil {
		return node, err
	}
	if !node.Addr.IsValid() || node.Addr.Port() == 0 {
		return node, errors.New("no address")
	}
	return node, nil
}

// answerBox returns the cipher for the responses to the query with the nonce n. Each query has a key of its own,
// so a response to another query cannot be decrypted.
func answerBox(key []byte, n nonce) (cipher.AEAD, error) {
	block, err := aes.NewCipher(derive(key, "answer", n))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
