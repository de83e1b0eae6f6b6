package apiserver

// Prepare builds the apply schema and the OpenAPI documents that all servers in this process share. Without this call, the first
// request waits about a tenth of a second for them. It is safe for concurrent use.
func Prepare() {
	typeConverter()
	for _, gv := range groupVersions {
		openAPIOf(gv)
	}
}
