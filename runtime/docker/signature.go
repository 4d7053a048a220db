package docker

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// signedLabels are the labels that a signature covers, in this order. They must never
// change: all signatures made before would become invalid.
var signedLabels = []string{
	labelCluster, labelJob, labelIncarnation, labelSlot, labelEpoch, labelTask, labelNode, labelBoot, labelTemplate,
	labelLock, labelResources, labelPorts, labelStopTimeout,
}

// signedText returns what a node signs: that a container of this name has these labels. An
// engine has only one container of a name, so another container with a copy of the labels
// does not fit the signature.
func signedText(name string, labels map[string]string) ([]byte, error) {
	all := []string{name}
	for _, label := range signedLabels {
		all = append(all, string([]rune(labels[label]))) // engines replace what is not UTF-8, so sign what they return
	}
	b, err := json.Marshal(all)
	return append([]byte("orch container: "), b...), err // a prefix, since the node's key signs other things as well
}

// sign adds the signature to the labels of a new container. Without a key it adds none.
func sign(key crypto.PrivKey, name string, labels map[string]string) error {
	if key == nil {
		return nil
	}
	text, err := signedText(name, labels)
	if err != nil {
		return err
	}
	signature, err := key.Sign(text)
	if err != nil {
		return fmt.Errorf("cannot sign the labels: %w", err)
	}
	labels[labelSignature] = base64.RawStdEncoding.EncodeToString(signature)
	return nil
}

// proofOf says how far the labels of the container of this name can be trusted. l is the decoded form of labels. The ID of a node
// contains its public key, so labels of other nodes can be checked too.
func proofOf(name string, labels map[string]string, l runtime.Labels) runtime.Proof {
	name = strings.TrimPrefix(name, "/")
	switch {
	case labels[labelSignature] == "" && name == nameOf(l):
		return runtime.Unsigned
	case labels[labelSignature] != "" && verify(l.Node, name, labels):
		return runtime.Proven
	}
	return runtime.Copied
}

// verify reports whether the node has signed these labels for the container of this name.
func verify(node api.NodeID, name string, labels map[string]string) bool {
	id, err := peer.Decode(string(node))
	if err != nil {
		return false
	}
	key, err := id.ExtractPublicKey()
	if err != nil {
		return false
	}
	signature, err := base64.RawStdEncoding.DecodeString(labels[labelSignature])
	if err != nil {
		return false
	}
	text, err := signedText(name, labels)
	if err != nil {
		return false
	}
	ok, err := key.Verify(text, signature)
	return ok && err == nil
}

// ownName returns a container's own name among those that the engine lists. Links add names
// below that of another container, such as "/other/db".
func ownName(names []string) string {
	for _, name := range names {
		if strings.LastIndex(name, "/") <= 0 {
			return name
		}
	}
	return ""
}
