package compose

import (
	"errors"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// validate runs [api.Job.Validate] on the job, and refuses each error at the key of the Compose file that has caused it.
func (p part) validate() {
	var e *api.Error
	err := p.job.Validate()
	switch {
	case err == nil:
	case !errors.As(err, &e) || len(e.Fields) == 0:
		p.refuse(p.at(), "%s", err)
	default:
		for _, f := range e.Fields {
			if f.Pointer == "#/ports" && p.job.NetworkOf() == "" { // ranges for calls and games have hundreds
				f.Detail += ". With network_mode: host, a service can use all ports of its host"
			}
			p.refuse(p.source(strings.TrimPrefix(f.Pointer, "#/")), "%s", strings.Replace(f.Detail, "resources.", "the reserved ", 1))
		}
	}
}

// source returns the path of the key in the Compose file that a field of the job came from. Field is a JSON pointer without
// "#/".
func (p part) source(field string) []string {
	if field == "name" || field == "type" {
		return p.at()
	}
	for _, k := range slices.Backward(keys) {
		for _, filled := range k.fields {
			rest, ok := strings.CutPrefix(field+"/", filled+"/")
			path := p.at(strings.Split(k.path, ".")[1:]...)
			switch {
			case !ok || !p.has(path):
			case rest == "" || !p.sameItems(filled):
				return path
			default:
				return append(path, strings.Split(strings.TrimSuffix(rest, "/"), "/")...)
			}
		}
	}
	name, _, _ := strings.Cut(field, "/")
	if !p.sameItems(name) {
		return p.at(name)
	}
	return p.at(strings.Split(field, "/")...)
}

// sameItems reports whether the items of the job's list with that JSON name have the same indexes as in the Compose file.
func (p part) sameItems(field string) bool {
	switch field {
	case "constraints":
		return p.Deploy != nil && len(p.job.Constraints) == len(p.Deploy.Placement.Constraints)
	case "ports":
		return len(p.job.Ports) == len(p.Ports)
	case "volumes":
		return len(p.job.Volumes) == len(p.Volumes)
	}
	return field != "scratch" && field != "secrets"
}
