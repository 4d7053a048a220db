package rest

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Headers of responses. They say what is not part of the body, such as which node answers.
const (
	headerNode    = "Orch-Node"    // the node that answers: "vps1;id=8Qm3vT4k"
	headerView    = "Orch-View"    // how much of the cluster it sees: "alive=2, known=3, synced, isolated"
	headerDurable = "Orch-Durable" // how many nodes have the write on disk, and how many must have it: "3/3"
	headerRefused = "Orch-Refused" // what the registry says if it wants another login for the image
	headerExisted = "Orch-Existed" // "true" if nothing was written, because the job was like this already
)

// setView sets the headers Orch-Node and Orch-View.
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

// getView reads the headers that setView has set, and ignores words that it does not know. The Node
// of the result is a short id. The second result is false if the response does not come from orch.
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
