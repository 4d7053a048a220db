package deploy

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestRollbackKeepsTheAddressOfANetwork(t *testing.T) {
	port := func(address, mode string) api.Port {
		return api.Port{Target: 80, Published: 8080, Protocol: "tcp", HostIP: address, Mode: mode}
	}
	job := func(bindings string, port api.Port) api.Job {
		return api.Job{Labels: map[string]string{api.LabelHostBindings: bindings}, Ports: []api.Port{port}}
	}
	open, local, onLAN := port("", "ingress"), port("127.0.0.1", "ingress"), port("192.0.2.1", "host")

	for name, tt := range map[string]struct {
		earlier, stored api.Job
		want            api.Port
	}{
		"a network on loopback":        {job("", open), job("shop_back=127.0.0.1", local), local},
		"a network on one address":     {job("", open), job("shop_back=192.0.2.1", onLAN), onLAN},
		"an earlier port's own choice": {job("", onLAN), job("shop_back=127.0.0.1", local), onLAN},
		"no network has an address":    {job("", open), job("", local), open},
	} {
		keepHostBindings(&tt.earlier, tt.stored)
		if got := tt.earlier.Ports[0]; got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
