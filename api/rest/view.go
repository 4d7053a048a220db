package rest

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Response headers for metadata that is not in the body.
const (
	headerNode    = "Orch-Node"    // the responding node: "vps1;id=8Qm3vT4k"
	headerView    = "Orch-View"    // the node's view of the cluster: "alive=2, known=3, synced, isolated, protocol=4"
	headerDurable = "Orch-Durable" // how many nodes have the write on disk, and how many must have it: "3/3"
	headerRefused = "Orch-Refused" // the registry's error message if the image requires different credentials
	headerExisted = "Orch-Existed" // "true" if nothing was written because the job was already up to date
)

// Protocol is the newest version of the protocol between nodes that this build speaks. The Orch-View header has it, so that a client can
// recognize a current node without asking for its version.
const Protocol = 4

// setView sets the Orch-Node and Orch-View headers.
func setView(h http.Header, v api.View) {
	h.Set(headerNode, v.Name+";id="+v.Node.Short())
	text := fmt.Sprintf("alive=%d, known=%d", v.Alive, v.Known)
	if v.Synced {
		text += ", synced"
	}
	if v.Isolated {
		text += ", isolated"
	}
	h.Set(headerView, fmt.Sprintf("%s, protocol=%d", text, Protocol))
}

// getView parses the headers set by setView, ignoring unknown items. The Node field is a short ID. The boolean is false if the response
// does not come from orch.
func getView(h http.Header) (api.View, bool) {
	name, id, ok := strings.Cut(h.Get(headerNode), ";id=")
	if !ok {
		return api.View{}, false
	}
	v := api.View{Node: api.NodeID(id), Name: name}
	for word := range strings.SplitSeq(h.Get(headerView), ",") {
		key, value, _ := strings.Cut(strings.TrimSpace(word), "=")
		switch key {
		case "alive":
			v.Alive, _ = strconv.Atoi(value)
		case "known":
			v.Known, _ = strconv.Atoi(value)
		case "synced":
			v.Synced = true
		case "isolated":
			v.Isolated = true
		}
	}
	return v, true
}

// ProtocolOf returns the [Protocol] of the node that sent a response with these headers, or 0 if the node does not send it, like 0.9.0.
// The boolean is false if the response does not describe a node, such as an error of a proxy or the refusal of a token.
func ProtocolOf(h http.Header) (protocol int, ok bool) {
	for item := range strings.SplitSeq(h.Get(headerView), ",") {
		if value, found := strings.CutPrefix(strings.TrimSpace(item), "protocol="); found {
			protocol, _ = strconv.Atoi(value)
		}
	}
	return protocol, h.Get(headerNode) != ""
}
