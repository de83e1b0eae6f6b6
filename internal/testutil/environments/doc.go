// Package environments holds end-to-end tests that recreate users' machines and install methods, and run the same checks on kind in each.
// They need Linux, Docker, nft and root, and take a few minutes each:
//
//	NODE_IMAGE=kindest/node:v1.37.0 go test -tags kind -timeout 2h -v ./internal/testutil/environments
//
// CONFORMANCE_BINARY names a binary to test instead of building one, except in the tests of install methods.
// With -short, clusters have one node and the traffic checks are left out.
package environments
