package docker

import (
	"context"
	"net/netip"
	"path"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
)

// Functions that turn labels into those of a container, and back.
var (
	WriteLabels = writeLabels
	ReadLabels  = readLabels
	NameOf      = nameOf
	Sign        = sign
	ProofOf     = proofOf
)

// ProgramNotFound returns the program that was missing when a check ended so.
var ProgramNotFound = notFoundBy

// NotLocal reports whether a file system of that type does not keep its data on this
// machine alone.
func NotLocal(kind string) bool { return notLocal.MatchString(kind) }

// StricterHostIP chooses between the default addresses of an engine.
var StricterHostIP = stricterHostIP

// MissingLimits returns the log settings that an engine's own lack.
var MissingLimits = missingLimits

// Reach returns the address at which a node reaches a port of a container, as the engine lists it. The
// node has the address 172.17.0.1. Host is that of the engine, "" if its ports are not known to be anywhere.
func Reach(host string, rootless, here bool, s container.Summary, published []api.Port, port int) (string, error) {
	return (&networkView{
		host: host, rootless: rootless, here: here, own: []netip.Addr{netip.MustParseAddr("172.17.0.1")},
	}).reach(s, published, port)
}

// Resolvers returns the DNS servers that two files name.
var Resolvers = resolvers

// ReadLibraries is readLibraries, for tests.
var ReadLibraries = readLibraries

// ResolvConfOf returns the resolv.conf of tasks with a DNS server.
var ResolvConfOf = resolvConfOf

// NetworkName returns the name of a node's network.
var NetworkName = networkName

// OneSecretHelper makes the driver use the same secret helper for all secrets.
func (d *Driver) OneSecretHelper() { d.helperLocks = d.helperLocks[:1] }

// SecretsFolder returns the path of the folder for secrets on the engine's machine.
func (d *Driver) SecretsFolder() string { return path.Join(memoryFolder, d.secretsName()) }

// WithPingHint returns the report of a failed check, with a hint if the container may not ping.
var WithPingHint = withPingHint

// ProcessesOf returns the processes of containers.
var ProcessesOf = processesOf

// IsSnap reports whether an engine that describes itself so was installed from snap.
var IsSnap = isSnap

// WritersOf returns the IDs of the running containers that may write to one of the volumes.
func (d *Driver) WritersOf(ctx context.Context, volumes []string) ([]string, error) {
	return d.writersOf(ctx, volumes)
}
