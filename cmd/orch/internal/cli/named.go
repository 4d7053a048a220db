package cli

import (
	"net/url"
	"strings"

	"github.com/spf13/cobra"
)

// NamedAPI returns the addresses in --api or else in ORCH_API, and which of the two has them. It returns none if both are empty.
func NamedAPI(env *Env, cmd *cobra.Command) (addresses []string, from string) {
	list, from := env.Getenv("ORCH_API"), "ORCH_API"
	if given, _ := cmd.Flags().GetString("api"); given != "" {
		list, from = given, "--api"
	}
	for one := range strings.SplitSeq(list, ",") {
		if address := strings.TrimSpace(one); address != "" {
			addresses = append(addresses, address)
		}
	}
	if len(addresses) == 0 && list != "" { // "$A,$B" of unset variables does not mean this machine, and cannot be dialled
		return []string{""}, from
	}
	return addresses, from
}

// ParseAPI parses an address of the API. One without a scheme gets https.
func ParseAPI(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	return url.Parse(address)
}
