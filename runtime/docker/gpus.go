package docker

import (
	"context"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// useGPUs asks the engine for GPUs as docker run --gpus does.
func (p *plan) useGPUs(g api.GPUs) {
	if g.IsZero() {
		return
	}
	p.host.DeviceRequests = []container.DeviceRequest{{
		Driver: g.Driver, Count: g.Count, DeviceIDs: g.IDs, Capabilities: [][]string{append([]string{"gpu"}, g.Capabilities...)},
		Options: g.Options,
	}}
}

// GPUs returns how many GPUs containers can use, as far as the engine and its machine tell.
func (d *Driver) GPUs(ctx context.Context) (count int, err error) {
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		info, err := conn.Info(ctx)
		if err != nil {
			return err
		}
		count = foundGPUs(info.DiscoveredDevices)
		if _, usable := info.Runtimes["nvidia"]; count == 0 && conn.OnThisMachine && (usable || hasHook()) {
			cards, err := filepath.Glob("/proc/driver/nvidia/gpus/*")
			count = len(cards)
			return err
		}
		return nil
	})
	return count, err
}

// hasHook reports whether the machine has the program with which engines without CDI give GPUs to containers.
func hasHook() bool {
	_, err := exec.LookPath("nvidia-container-runtime-hook")
	return err == nil
}

// foundGPUs counts the GPUs among the devices that an engine lists. It names each by its number, as in
// "nvidia.com/gpu=0", and often by another id as well.
func foundGPUs(devices []system.DeviceInfo) (count int) {
	for _, d := range devices {
		kind, name, _ := strings.Cut(d.ID, "=")
		if _, err := strconv.ParseUint(name, 10, 16); err == nil && strings.HasSuffix(kind, "/gpu") {
			count++
		}
	}
	return count
}
