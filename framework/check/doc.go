// Package check declares checks, gives them access to the implementation under test, and records what they show about each
// requirement.
//
// # Declaring a check
//
// [It] registers a Ginkgo spec for a requirement:
//
//	check.It(spec.AllocDynamicAssigned, "assigns a cluster IP", func(ctx context.Context, cp *check.ControlPlane) {
//		svc := cp.Arrange(ctx, check.Service("web"))
//		Expect(check.Field(svc, "spec.clusterIP")).NotTo(BeEmpty())
//	})
//
// Options such as [Needs], [DualStack], [OnEachServiceCIDR] and [Exclusive] say what the check requires. A check never knows in
// which kind of environment (--tier) it runs. Checks run concurrently, each in a namespace that is cleaned up afterwards.
//
// # The names that most checks need
//
//   - [It] declares a check, and [Needs] lists the capabilities that it requires.
//   - [ControlPlane] is the API server that an API check gets.
//   - [Service] builds a Service, and [ControlPlane.Arrange] creates one that is only set-up.
//   - [BeAccepted] and [BeInvalid] match the [Response] to a request such as [ControlPlane.Create].
//   - [Field] and [As] name the subject of an assertion, which its failure prints.
//   - [Network] provides the nodes, pods and clients that a traffic check gets.
//   - [Network.Backends] starts pods, and [Network.Expose] creates their Service.
//   - A [Case] is a client, a destination and an expected result, such as [AnsweredBy] or [Dropped].
//   - [Network.Expect] waits until all its cases hold.
//
// The example of [It] puts them together.
//
// # Testing the API
//
// [ControlPlane.FreeClusterIPs] and [ControlPlane.FreeNodePorts] return values that no concurrent check requests.
// [BeRefused] matches any rejection, and [Converge] waits for a controller.
//
// # Testing traffic
//
// [Network.Expect] leaves out the cases that need an unclaimed feature or something that the environment lacks. It also runs controls: requests with a known
// result, which tell a dropped request from a broken client. A "shot" in an exported name is one request, and the "candidate" is the implementation under test.
//
// # Outcomes
//
// A requirement passes or fails only by an assertion about it that ran. [Also] adds requirements to a check, and [Deciding] and
// [About] attribute an assertion or a case to one of them. A check that can neither pass nor fail says why:
//
//   - [Abort] and [Must]: the environment is broken, so the result is inconclusive.
//   - [LeaveUnjudged]: the environment lacks something, so the requirement is not tested.
//   - [DoesNotBind]: the requirement does not apply to this implementation.
//
// # Running checks
//
// Package gotest runs the checks and reports their results. In a Ginkgo suite of your own, call [Configure] with a [Setup], whose Sink
// receives each [Result].
//
// To read the implementation, start with declare.go. A traffic assertion goes through paths.go, expect.go and await.go, and
// internal/check/state records what it shows. docs/contributing/write-a-check.md is a step-by-step guide.
package check
