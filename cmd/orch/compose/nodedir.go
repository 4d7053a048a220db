package compose

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
)

// NodeDirKey is the top-level key that names the [NodeDir] of a project.
const NodeDirKey = "x-orch-node-directory"

// maxNodeDir is the most bytes of NODE:DIR, so that it fits into a label.
const maxNodeDir = 190

// A NodeDir is the directory of a project on a node. It stands for the project's directory on this machine in all bind mounts whose
// content is not sent, so that the plan is the same wherever the files are read.
type NodeDir struct {
	Node string // its name or id; "" if the project has no such directory
	Dir  string
}

// String returns NODE:DIR, or "".
func (n NodeDir) String() string {
	if n.Node == "" {
		return ""
	}
	return n.Node + ":" + n.Dir
}

// ParseNodeDir reads NODE:DIR. It returns the zero value for "".
func ParseNodeDir(text string) (NodeDir, error) {
	node, dir, _ := strings.Cut(text, ":")
	_, _, notLabel := api.ParseLabel("text=" + text)
	switch {
	case text == "":
		return NodeDir{}, nil
	case node == "" || !path.IsAbs(dir):
		return NodeDir{}, fmt.Errorf("invalid value %.80q: expected NODE:DIR with an absolute path, such as n1:/srv/shop", text)
	case len(text) > maxNodeDir || notLabel != nil:
		return NodeDir{}, fmt.Errorf("%.80q contains control characters or is longer than %d bytes", text, maxNodeDir)
	case node == "self":
		return NodeDir{}, fmt.Errorf("cannot use self as the node, because its meaning depends on the connection; put a node name before :%s", dir)
	case IsSystemPath(path.Clean(dir)):
		return NodeDir{}, fmt.Errorf("%s is a system path; choose a directory such as /srv/shop", dir)
	}
	return NodeDir{Node: node, Dir: path.Clean(dir)}, nil
}

// NodeDir returns the directory that [Source.NodeDir] or else the files give the project on a node.
func (p *Project) NodeDir() (NodeDir, error) {
	if given := p.Extensions[NodeDirKey]; p.nodeDir == "" && given != nil {
		return ParseNodeDir(fmt.Sprint(given))
	}
	return ParseNodeDir(p.nodeDir)
}

// useNodeDir sets the NodeDir of the plan, and prepares [maker.onNode] and [maker.isRelative].
func (m *maker) useNodeDir() {
	var err error
	m.plan.NodeDir, err = m.NodeDir()
	if err != nil {
		m.refuse([]string{NodeDirKey}, "%s", err)
	}
	if m.plan.NodeDir.Node != "" || m.deployed.Site != nil {
		m.spellings = m.pathSpellings()
	}
}

// onNode returns what the clean path local of this machine is on the node of the plan's NodeDir, if it has one: a relative path begins at
// that directory, and an absolute one stays as it is. Ok is false for a path that begins with ~, since nobody knows the user's home there.
func (m *maker) onNode(local string) (_ string, ok bool) {
	rel, err := filepath.Rel(m.WorkingDir, local)
	spelling := m.spellings[local]
	switch {
	case m.plan.NodeDir.Node == "" || err != nil || spelling == fromRoot:
		return local, true
	case spelling == fromProject || filepath.IsLocal(rel):
		return path.Join(m.plan.NodeDir.Dir, rel), true
	}
	return local, spelling != fromHome
}

// pathOnNode is [maker.onNode] for a path that the service mounts, and that the files have at at. It refuses what it cannot translate, and
// notes the others in the service.
func (p part) pathOnNode(at []string, local string) string {
	there, ok := p.onNode(local)
	if !ok {
		p.refuse(at, "cannot expand ~ on %s; replace %s with an absolute path on that node, or a path that starts with ./",
			p.plan.NodeDir.Node, local)
	}
	if there != local {
		p.made.Originals = append(p.made.Originals, Original{Here: local, There: there})
	}
	return there
}

// An Original is a path of this machine, and the one below a [NodeDir] that a service mounts in its place.
type Original struct{ Here, There string }

// deviceOnNode returns the options of the named volume with that key, with its device on the node if that is a directory.
func (p part) deviceOnNode(key string, options types.Options) types.Options {
	device := options["device"]
	if p.plan.NodeDir.Node == "" || !strings.Contains(options["o"], "bind") || !path.IsAbs(device) {
		return options
	}
	options = maps.Clone(options)
	if there := p.pathOnNode([]string{"volumes", key, "driver_opts", "device"}, path.Clean(device)); there != path.Clean(device) {
		options["device"] = there
	}
	return options
}

// A spelling says where a path begins as the files have it. Compose-go has made all paths absolute.
type spelling int

const (
	fromVariable spelling = iota + 1 // one with an absolute path
	fromRoot
	fromHome
	fromProject
)

// pathSpellings returns how the files write each path, by what it means on this machine. It looks at all their values, since a mount can
// come from an anchor, a variable or another file. If they write a path in several ways, the last of the constants counts.
func (p *Project) pathSpellings() map[string]spelling {
	all := map[string]spelling{}
	note := func(name string, s spelling) { all[path.Clean(name)] = max(all[path.Clean(name)], s) }
	var walk func(n *yaml.Node, dir string)
	walk = func(n *yaml.Node, dir string) {
		for _, below := range n.Content {
			walk(below, dir)
		}
		text, _ := template.SubstituteWithOptions(n.Value, p.Environment.Resolve, template.WithoutLogging) // Load has reported errors
		source, _, _ := strings.Cut(text, ":")
		switch {
		case strings.HasPrefix(n.Value, "/"):
			note(source, fromRoot)
		case strings.HasPrefix(source, "~"):
			note(path.Join(homeDir(), source[1:]), fromHome)
		case strings.HasPrefix(source, "."), path.IsAbs(source) && strings.Contains(source+"/", "/../"): // as in ${PWD}/../data
			for _, base := range []string{p.WorkingDir, dir} {
				note(absolute(base, source), fromProject)
			}
		case path.IsAbs(source):
			note(source, fromVariable)
		}
	}
	for _, name := range slices.Concat(p.ComposeFiles, sorted(p.others)) {
		docs, _ := p.documents(name) // likewise
		for _, doc := range docs {
			walk(doc.root, filepath.Dir(absolute(p.WorkingDir, name)))
		}
	}
	return all
}

// absolute returns name, which begins at dir if it is relative.
func absolute(dir, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(dir, name)
}

// homeDir returns what ~ means to compose-go.
func homeDir() string {
	home, _ := os.UserHomeDir() // without one, compose-go leaves ~ as it is
	return cmp.Or(home, "~")
}
