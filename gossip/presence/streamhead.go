package presence

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
)

// At the beginning of a stream of memberlist, the side that opened it sends a label in clear text.
// Then each side sends one message. It consists of a type, a size, and that many bytes: a version,
// a nonce, and the text encrypted with AES-GCM. The head of a message ends after the first block of
// the text.
const (
	streamLabel = "\xf4\x04" + gossipLabel
	sealedType  = 10
	nonceSize   = 12
	sealedSize  = 1 + nonceSize + aes.BlockSize // part of the head that the size includes
	headLength  = 1 + 4 + sealedSize
)

// errNotGossip contains the words "remote state", by which joinError recognizes that another
// program listens there.
var errNotGossip = errors.New("the remote state is not from an orch node")

// readMessageHead reads the head of a message, and returns it with the size that it contains. If
// the first byte shows that this is no message, it reads no more.
func readMessageHead(r io.Reader) (head []byte, size int64, err error) {
	head = make([]byte, headLength)
	if _, err := io.ReadFull(r, head[:1]); err != nil {
		return nil, 0, err
	}
	if head[0] != sealedType {
		return nil, 0, errNotGossip
	}
	if _, err := io.ReadFull(r, head[1:]); err != nil {
		return nil, 0, err
	}
	size = int64(binary.BigEndian.Uint32(head[1:]))
	if size < sealedSize || size > maxStateBytes {
		return nil, 0, errNotGossip
	}
	return head, size, nil
}

// plaintextStarts are the possible beginnings of the messages that nodes send on streams: a byte
// for the kind, and a MessagePack map of any size with its first key. They are an exchange of
// states, a probe, its answer, and an error.
var plaintextStarts = []string{"\x06\x80\xa4Join", "\x00\x80\xa4Node", "\x02\x80\xa7Payload", "\x0d\x80\xa5Error"}

// truncateMessage makes the head of a message into a whole message. memberlist finds that it cannot
// decrypt it, just like the original.
func truncateMessage(head []byte) { binary.BigEndian.PutUint32(head[1:], sealedSize) }

// hasKey reports whether the head of a message was encrypted with the key.
//
// AES-GCM proves the key only at the end of a message. But it encrypts block by block with a
// counter, and all messages begin alike. Without the key, a sender produces such a beginning by
// chance once in 2^50 tries. This is not a full proof, because a recorded head can be sent again;
// therefore what follows it is limited as well.
func hasKey(key cipher.Block, head []byte) bool {
	sealed := head[headLength-sealedSize:]
	var counter, text [aes.BlockSize]byte
	copy(counter[:], sealed[1:1+nonceSize])
	counter[aes.BlockSize-1] = 2 // 1 is used for the checksum
	key.Encrypt(text[:], counter[:])
	subtle.XORBytes(text[:], text[:], sealed[1+nonceSize:])
	text[1] &= 0xf0
	for _, start := range plaintextStarts {
		if strings.HasPrefix(string(text[:]), start) {
			return true
		}
	}
	return false
}

// outgoingStream is a gossip stream that this node has opened. If the other node is gone, another program may
// respond at its address. If the response is not encrypted with the gossip key, only its first bytes are read.
type outgoingStream struct {
	net.Conn
	key cipher.Block
	in  io.Reader // what memberlist gets; nil until the head is read
}

// Read implements net.Conn.
func (s *outgoingStream) Read(b []byte) (int, error) {
	if s.in == nil {
		head, _, err := readMessageHead(s.Conn)
		if err != nil {
			return 0, err
		}
		if hasKey(s.key, head) {
			s.in = io.MultiReader(bytes.NewReader(head), s.Conn)
		} else {
			truncateMessage(head)
			s.in = bytes.NewReader(head)
		}
	}
	return s.in.Read(b)
}
