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
	headerView    = "Orch-View"    // the node's view of the cluster: "alive=2, known=3, synced, isolated"
	headerDurable = "Orch-Durable" // how many nodes have the write on disk, and how many must have it: "3/3"
	headerRefused = "Orch-Refused" // the registry's error message if the image requires different credentials
	headerExisted = "Orch-Existed" // "true" if nothing was written because the job was already up to date
)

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
	h.Set(headerView, text)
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
