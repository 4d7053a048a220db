package docker

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/versions"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/runtime/gateway"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	gatewaySocket = "socket"                          // the name of the gateway's Unix socket, in the folder that it shares with the agent
	gatewayFolder = "/run/orch"                       // where the gateway's container mounts the shared folder
	wakeTime      = 10 * time.Second                  // how long a running gateway may take to answer; the engine may have just started it
	firstTime     = 30 * time.Second                  // how long a newly created gateway may take to answer
	noSource      = "bind source path does not exist" // in the engine's error if it does not see the shared folder
)

// gatewayName returns the name of a network's gateway.
func gatewayName(network string) string { return network + "-gateway" }

// gatewayMAC returns the MAC address of a network's gateway. It is always the same: tasks remember it for up to a
// minute, and would not reach the next gateway meanwhile.
func gatewayMAC(network string) string {
	sum := sha256.Sum256([]byte(network))
	return net.HardwareAddr{2, sum[0], sum[1], sum[2], sum[3], sum[4]}.String() // 2 marks those that no manufacturer gives
}

// hasOtherMAC reports whether the gateway container runs with another MAC address than [gatewayMAC], which the bridge filter would drop.
// That happens after an upgrade of the engine: Docker 26 ignores the address of a container that Docker 20.10 has created.
func hasOtherMAC(in container.InspectResponse) bool {
	if in.NetworkSettings == nil {
		return false
	}

	for name, endpoint := range in.NetworkSettings.Networks {
		isOwn := endpoint != nil && in.Name == "/"+gatewayName(name)
		if isOwn && endpoint.MacAddress != "" && endpoint.MacAddress != gatewayMAC(name) {
			return true
		}
	}
	return false
}

// gatewayPath returns the folder that the gateway shares with the agent. The gateway has no right to open a
// folder of another user, so everybody may open this one. The folder around it is the agent's alone.
func (d *Driver) gatewayPath() string { return filepath.Join(d.cfg.Gateway, "run") }

// openGateway connects to the gateway container of the node's network. It creates that container if there is none, or none that can be
// used.
func (d *Driver) openGateway(ctx context.Context, addresses netip.Prefix) (runtime.Gateway, error) {
	g, err := d.runningGateway(ctx, addresses)
	if err == nil && g == nil {
		g, err = d.newGateway(ctx, addresses)
	}
	if err != nil {
		return nil, err
	}
	in, err := d.inspectGateway(ctx, d.cfg.Node)
	if err == nil && !inContainer(in.State.Pid, in.ID) {
		select {
		case <-g.Done():
			err = errors.New("the gateway container exited immediately")
		case <-time.After(time.Second): // the gateway runs, but the agent cannot see on which ports tasks listen
			err = fmt.Errorf("%w: the agent cannot see container processes: run it in the host's PID namespace", runtime.ErrNoNetwork)
			err = errors.Join(err, d.removeNetwork(ctx, d.cfg.Node))
		}
	}
	if err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// runningGateway connects to the gateway if it runs and can be used. Otherwise it returns nil.
func (d *Driver) runningGateway(ctx context.Context, addresses netip.Prefix) (runtime.Gateway, error) {
	in, err := d.inspectGateway(ctx, d.cfg.Node)
	if cerrdefs.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if !in.State.Running || in.HostConfig != nil && ignoresARP(in.HostConfig.Sysctls) || hasOtherMAC(in) {
		return nil, nil
	}

	g, err := d.awaitGateway(ctx, wakeTime)
	if err == nil && g.Addresses() == addresses {
		return g, nil
	}
	if err == nil {
		g.Close()
	}
	d.cfg.Log.WithError(err).Warn("replacing the unusable task network gateway")
	return nil, ctx.Err()
}

// newGateway replaces the gateway, if there is one, and connects to the new one.
func (d *Driver) newGateway(ctx context.Context, addresses netip.Prefix) (runtime.Gateway, error) {
	if err := d.removeGateway(ctx, d.cfg.Node); err != nil {
		return nil, err
	}
	if err := d.startGateway(ctx, addresses); err != nil {
		if engine.IsAnswer(err) && !strings.Contains(err.Error(), engine.DiskFull) { // tasks cannot start on a full disk either
			err = fmt.Errorf("%w: %w", runtime.ErrNoGateway, err)
		}
		return nil, err
	}
	g, err := d.awaitGateway(ctx, firstTime)
	if err != nil {
		return nil, fmt.Errorf("%w: the gateway is not responding (for details, run: docker logs %s): %w",
			runtime.ErrNoGateway, gatewayName(networkName(d.cfg.Cluster, d.cfg.Node)), err)
	}
	return g, nil
}

// inspectGateway inspects the gateway container of a node. It fails if a container that is not that node's gateway has the name.
func (d *Driver) inspectGateway(ctx context.Context, node api.NodeID) (container.InspectResponse, error) {
	name := gatewayName(networkName(d.cfg.Cluster, node))
	in, err := d.inspectRaw(ctx, engine.CallTime, name)
	if err == nil && !d.networkOf(node, in.Config.Labels) {
		err = fmt.Errorf("the container name %s is in use by a container not managed by orch; remove or rename it", name)
	}
	return in, err
}

// awaitGateway connects to a gateway that may be just starting.
func (d *Driver) awaitGateway(ctx context.Context, patience time.Duration) (runtime.Gateway, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		g, err := gateway.Open(ctx, filepath.Join(d.gatewayPath(), gatewaySocket))
		if err == nil || errors.Is(err, gateway.ErrOther) {
			return g, err
		}
		if !timing.Sleep(ctx, 10*time.Millisecond) {
			return nil, err
		}
	}
}

// startGateway creates and starts the gateway. The engine starts it again whenever it ends.
func (d *Driver) startGateway(ctx context.Context, addresses netip.Prefix) error {
	folder, err := filepath.Abs(d.gatewayPath())
	if err != nil {
		return err
	}
	if err := os.MkdirAll(d.cfg.Gateway, 0o700); err != nil {
		return err
	}
	if err := os.Mkdir(folder, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	if err := os.Chmod(folder, 0o777); err != nil { //nolint:gosec // see gatewayPath
		return err
	}
	name := networkName(d.cfg.Cluster, d.cfg.Node)
	threads := int64(64)
	host := &container.HostConfig{
		NetworkMode:    container.NetworkMode(name),
		RestartPolicy:  container.RestartPolicy{Name: container.RestartPolicyAlways},
		Mounts:         []mount.Mount{{Type: mount.TypeBind, Source: folder, Target: gatewayFolder}},
		ReadonlyRootfs: true,
		CapDrop:        []string{"ALL"},
		CapAdd:         []string{"NET_ADMIN", "NET_BIND_SERVICE"},      // for its addresses, and for ports below 1024
		SecurityOpt:    []string{"no-new-privileges", "label=disable"}, // SELinux would keep it from its folder
		Sysctls:        gatewaySettings(),
		LogConfig:      container.LogConfig{Type: "json-file", Config: map[string]string{"max-size": "1m"}},
		OomScoreAdj:    min(0, d.agentOOM), // all tasks of the node need it, and its death would free little
		// No limit of memory: the kernel counts the buffers of the agent's connections as the gateway's.
		PidsLimit: &threads,
	}
	return d.engine.Do(ctx, launchTime, func(ctx context.Context, conn *engine.Conn) error {
		image, err := d.gatewayImage(ctx, conn)
		if err != nil {
			return fmt.Errorf("cannot create the gateway image: %w", err)
		}
		config := &container.Config{
			Image: image, Labels: d.networkLabels(), Env: []string{"GOMAXPROCS=1", "LD_LIBRARY_PATH=" + libraryFolder},
			Entrypoint: []string{"/orch"}, Cmd: []string{"gateway", gatewayFolder + "/" + gatewaySocket, addresses.String()},
		}
		var networks *network.NetworkingConfig
		if versions.LessThan(conn.ClientVersion(), "1.44") {
			config.MacAddress = gatewayMAC(name) //nolint:staticcheck // earlier engines know no other way
		} else {
			own := &network.EndpointSettings{MacAddress: gatewayMAC(name)}
			host.Sysctls, own.DriverOpts = splitSysctls(host.Sysctls, conn.ClientVersion())
			networks = &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{name: own}}
		}
		for {
			made, err := conn.ContainerCreate(ctx, config, host, networks, nil, gatewayName(name))
			if err == nil {
				err = conn.ContainerStart(ctx, made.ID, container.StartOptions{})
			}
			switch {
			case err == nil:
				return nil
			case strings.Contains(err.Error(), noSource):
				return fmt.Errorf("%w: the docker engine cannot access the agent's files", runtime.ErrNoNetwork)
			case withoutRefused(host.Sysctls, err):
			case mayRefuseOOMScore(host.OomScoreAdj, err):
				host.OomScoreAdj = 0
			default:
				return err
			}
			if made.ID != "" {
				d.discard(ctx, made.ID)
			}
		}
	})
}

// gatewayProgram returns the path of the program that the gateway container runs. By default that is the agent's own executable, through
// /proc, which works even if somebody has replaced or deleted its file.
func (d *Driver) gatewayProgram() string {
	return cmp.Or(d.cfg.GatewayProgram, fmt.Sprintf("/proc/%d/exe", os.Getpid()))
}

// gatewayImage returns the name of the gateway's image, and imports the image if the engine lacks it. It has copies of this program and
// its libraries, so the files on the machine may be replaced or deleted. The tag is a hash of the program, so several agents may share
// one image.
func (d *Driver) gatewayImage(ctx context.Context, conn *engine.Conn) (string, error) {
	program, err := os.Open(d.gatewayProgram())
	if err != nil {
		return "", err
	}
	defer program.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, program); err != nil {
		return "", err
	}
	name := "orch-gateway:" + hex.EncodeToString(sum.Sum(nil)[:8])
	if _, err := conn.ImageInspect(ctx, name); !cerrdefs.IsNotFound(err) {
		return name, err
	}
	if _, err := program.Seek(0, io.SeekStart); err != nil {
		return "", err
	}
	others, err := libraries(ctx, d.gatewayProgram())
	if err != nil {
		return "", fmt.Errorf("%w: the orch binary requires shared libraries (for a static binary, run: make build): %w",
			runtime.ErrNoNetwork, err)
	}
	return name, tinyimage.ImportProgram(ctx, conn.Client, name, "orch", program, others)
}

// removeGateway removes the gateway container of a node, and its image unless another agent uses that. It is no error if they are gone.
func (d *Driver) removeGateway(ctx context.Context, node api.NodeID) error {
	in, err := d.inspectGateway(ctx, node)
	if err != nil {
		return unlessGone(err)
	}
	if err := d.remove(ctx, in.ID, true); err != nil {
		return err
	}
	err = d.engine.Do(ctx, engine.RemoveTime, func(ctx context.Context, conn *engine.Conn) error {
		_, err := conn.ImageRemove(ctx, in.Config.Image, image.RemoveOptions{})
		return err
	})
	if cerrdefs.IsNotFound(err) || cerrdefs.IsConflict(err) {
		return nil
	}
	return err
}
