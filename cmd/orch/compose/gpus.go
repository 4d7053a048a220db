package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// gpus sets the GPUs and the other devices of the job. Files ask for GPUs in four ways, and some in two of them at once:
// devices, deploy.resources.reservations.devices, gpus, and runtime: nvidia.
func (p part) gpus() {
	var devices []api.Device
	for _, d := range p.Devices {
		devices = append(devices, api.Device{Source: d.Source, Target: d.Target, Permissions: d.Permissions})
	}
	var err error
	p.job.Devices, p.job.GPUs, err = SplitDevices(devices)
	if err != nil {
		p.refuse(p.at("devices"), "%s", err)
	}
	if p.Deploy != nil && p.Deploy.Resources.Reservations != nil {
		p.useGPUs(p.Deploy.Resources.Reservations.Devices, "deploy", "resources", "reservations", "devices")
	}
	for i := range p.Gpus {
		p.Gpus[i].Capabilities = append(p.Gpus[i].Capabilities, "gpu")
	}
	p.useGPUs(p.Gpus, "gpus")
	switch {
	case p.Runtime == "":
	case p.Runtime != "nvidia":
		p.refuse(p.at("runtime"), "%s is not supported: containers use the default runtime of the node's Docker engine", p.Runtime)
	case p.job.GPUs.IsZero():
		p.job.GPUs = p.gpusOfRuntime()
	}
}

// useGPUs gives the job the GPUs that the first request in list asks for, and refuses further requests and those for other
// devices. At is the path of the list below the service.
func (p part) useGPUs(list []types.DeviceRequest, at ...string) {
	for i, d := range list {
		at := p.at(append(slices.Clip(at), fmt.Sprint(i))...)
		switch {
		case !slices.Contains(d.Capabilities, "gpu"):
			p.refuse(at, "only GPUs are supported, with capabilities: [gpu]")
		case i > 0:
			p.refuse(at, "only one entry is supported: list all GPUs under device_ids")
		default:
			p.job.GPUs = api.GPUs{Count: int(d.Count), IDs: d.IDs, Driver: d.Driver, Capabilities: d.Capabilities, Options: d.Options}
			if d.Count == 0 && len(d.IDs) == 0 {
				p.job.GPUs.Count = api.AllGPUs
			}
		}
	}
}

// gpusOfRuntime returns the GPUs that the runtime nvidia would give the containers: those in NVIDIA_VISIBLE_DEVICES, or all.
func (p part) gpusOfRuntime() api.GPUs {
	named := "all"
	if value := p.Environment["NVIDIA_VISIBLE_DEVICES"]; value != nil {
		named = *value
	}
	switch named {
	case "all":
		return api.GPUs{Count: api.AllGPUs}
	case "", "none", "void":
		return api.GPUs{}
	}
	return api.GPUs{IDs: strings.Split(named, ",")}
}
