package rest

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

var tokenErrors = []api.Code{api.NotReady, api.Stale}

// Routes for API tokens. Only createToken returns a token's value.
var (
	listTokens = readRoute(api.Service.Tokens, route{
		id: "listTokens", method: "GET", path: "/v1/tokens",
		rights: adminsOnly,
		fails:  []api.Code{api.NotReady},
		about:  "list tokens for this API, without their values",
	})
	createToken = validRoute(api.Service.CreateToken, route{
		id: "createToken", method: "POST", path: "/v1/tokens", waits: true,
		rights:  adminsOnly,
		example: `{"expires":"720h","name":"ci","projects":["shop"],"role":"deploy"}`,
		fails:   append([]api.Code{api.TokenExists, api.TableFull, api.ClockOff}, tokenErrors...),
		about:   `create a token: {"name":"ci","role":"deploy","projects":["shop"],"expires":"720h"}; its value is returned only once`,
	})
	removeToken = nameRoute(api.Service.RemoveToken, route{
		id: "removeToken", method: "DELETE", path: "/v1/tokens/{name}",
		rights: adminsOnly,
		fails:  append([]api.Code{api.TokenNotFound, api.TableFull}, tokenErrors...),
		about:  "remove a token; it stops working on all nodes",
	})
)

// Tokens implements api.Service.
func (c *Client) Tokens(ctx context.Context) ([]api.Token, error) {
	return listTokens.call(ctx, c, request{})
}

// CreateToken implements api.Service.
func (c *Client) CreateToken(ctx context.Context, r api.TokenRequest) (api.NewToken, error) {
	return createToken.call(ctx, c, request{body: r})
}

// RemoveToken implements api.Service.
func (c *Client) RemoveToken(ctx context.Context, name string) (api.Token, error) {
	return removeToken.call(ctx, c, request{name: name})
}
