package rpc

import (
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/libp2p/go-libp2p/core/network"
)

// ReadQuestion reads a question as the node that is asked does.
func ReadQuestion(s network.Stream) (Question, error) {
	return readQuestion(p2p.NewStream(s, answerLimits))
}

// DecodeAnswer decodes an answer as the node that asked does.
func DecodeAnswer(b []byte) (a Answer, err error) {
	err = wire.Unmarshal(b, &a)
	return a, err
}
