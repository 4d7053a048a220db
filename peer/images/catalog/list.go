// Package catalog tells users which images the nodes have, and which jobs are outdated: their tag now means another image.
//
// [Stock] answers both from what the nodes have listed, without I/O. A [Checker] asks nodes and registries, and remembers their
// answers, so that a dashboard can poll it.
package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// A Stock is what the nodes have said of their images.
type Stock struct {
	Images  []Held
	Missing []api.SilentNode
}

// A Held is an image on one node.
type Held struct {
	Node string // its name
	runtime.ListedImage
}

// A name is the parts of an image's name, as docker image ls writes them.
type name struct{ registry, repository, tag, digest string }

// parseName returns the parts of s. An ID has only a digest, and a name with neither tag nor digest has the tag latest.
func parseName(s string) (n name) {
	ref, err := reference.ParseAnyReference(s)
	if err != nil {
		return n
	}
	if digested, ok := ref.(reference.Digested); ok {
		n.digest = digested.Digest().String()
	}
	named, ok := ref.(reference.Named)
	if !ok {
		return n
	}
	n.registry, n.repository = reference.Domain(named), reference.FamiliarName(named)
	if tagged, ok := reference.TagNameOnly(named).(reference.Tagged); ok {
		n.tag = tagged.Tag()
	}
	return n
}

// digestsIn returns the digests that a repository has for h.
func (h Held) digestsIn(repository string) (digests []string) {
	for _, one := range h.Digests {
		if n := parseName(one); n.repository == repository {
			digests = append(digests, n.digest)
		}
	}
	return digests
}

// is reports whether a task with the image n would run h. A digest, which may be an ID, comes before the tag.
func (h Held) is(n name) bool {
	if n.digest != "" {
		isID := h.ID == n.digest || slices.Contains(h.OtherIDs, n.digest)
		return isID || slices.ContainsFunc(h.Digests, func(one string) bool { return strings.HasSuffix(one, "@"+n.digest) })
	}
	return n.tag != "" && slices.Contains(h.Tags, n.repository+":"+n.tag)
}

// names returns those under which docker image ls lists h: its tags, and its repositories that have none. One without any gets an
// empty name.
func (h Held) names() (names []name) {
	for _, one := range slices.Concat(h.Tags, h.Digests) {
		n := parseName(one)
		isListed := slices.ContainsFunc(names, func(other name) bool { return other.repository == n.repository })
		if n.digest == "" || !isListed {
			names = append(names, name{repository: n.repository, tag: n.tag})
		}
	}
	if len(names) == 0 {
		return []name{{}}
	}
	return names
}

// List returns a row for each name of each image, with the nodes that have it so, and those of jobs that use it.
func (s Stock) List(jobs []api.Job) api.ImageList {
	users := map[name][]string{}
	for _, j := range jobs {
		for _, image := range j.Images() {
			n := parseName(image)
			users[n] = append(users[n], j.Name)
		}
	}
	type key struct {
		name name
		id   string
	}
	rows := map[key]*api.NodeImage{}
	for _, h := range s.Images {
		using := slices.Clone(h.Jobs)
		for n, names := range users {
			if h.is(n) {
				using = append(using, names...)
			}
		}
		for _, n := range h.names() {
			k := key{n, h.ID}
			if rows[k] == nil {
				rows[k] = &api.NodeImage{Repository: n.repository, Tag: n.tag, ID: h.ID, Created: h.Created, Size: api.Bytes(h.Size)}
			}
			row := rows[k]
			row.Digest = cmp.Or(row.Digest, cmp.Or(h.digestsIn(n.repository)...))
			row.Nodes, row.Jobs = append(row.Nodes, h.Node), append(row.Jobs, using...)
		}
	}
	list := api.ImageList{Images: []api.NodeImage{}, Missing: append([]api.SilentNode{}, s.Missing...)}
	for row := range maps.Values(rows) {
		row.Nodes, row.Jobs = sortedSet(row.Nodes), sortedSet(row.Jobs)
		list.Images = append(list.Images, *row)
	}
	slices.SortFunc(list.Images, func(a, b api.NodeImage) int {
		return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.Repository, b.Repository),
			cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.ID, b.ID))
	})
	return list
}

// sortedSet returns each of words once, sorted. The result is not nil.
func sortedSet(words []string) []string {
	slices.Sort(words)
	return append([]string{}, slices.Compact(words)...)
}
