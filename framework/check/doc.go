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
// Options such as [Needs], [DualStack], [OnEachServiceCIDR] and [Exclusive] say what the check requires. It never knows its tier.
// Checks run concurrently, each in a namespace that is cleaned up afterwards.
//
// # Testing the API
//
// A [ControlPlane] is an API server. Build an object with [Service], send it with a method such as [ControlPlane.Create], and match
// the [Response] with [BeAccepted], [BeInvalid] or [BeRefused]. [ControlPlane.Arrange] creates a Service that is only set-up.
// [ControlPlane.FreeClusterIPs] and [ControlPlane.FreeNodePorts] return values that no concurrent check requests.
// [Converge] waits for a controller. [Field] and [As] name the subject of an assertion, which its failure prints.
//
// # Testing traffic
//
// A check that takes a [Network] also has nodes, pods and clients. [Network.Backends] starts pods, and [Network.Expose] creates
// their Service. A [Case] is a client, a destination and an expected result, such as [AnsweredBy] or [Dropped].
// [Network.Expect] waits until all cases hold. It leaves out those that the claim or the environment rules out, and runs the
// controls that tell a dropped request from a broken client.
//
// # Outcomes
//
// A requirement passes or fails only by an assertion about it that ran. [Also] adds requirements to a check, and [Deciding] and
// [About] attribute an assertion or a case to one of them. A check that cannot decide says why:
//
//   - [Abort] and [Must]: the environment is broken, so the result is inconclusive.
//   - [LeaveUnjudged]: the environment lacks something, so the requirement is not tested.
//   - [DoesNotBind]: the requirement does not apply to this implementation.
//
// # Running checks
//
// [All] lists the declarations. Package runner configures a run with a [Setup], whose [Sink] receives each [Result]. Package report
// turns the results into verdicts and an exit code.
//
// To read the implementation, start with declare.go and run.go. A traffic assertion then passes through paths.go, expect.go,
// ledger.go and outcomes.go. docs/contributing/write-a-check.md is a step-by-step guide.
package check
