// The protocol's own test suite, against the gateway at $GATEWAY.
import { runConformanceTests } from "@durable-streams/server-conformance-tests";

runConformanceTests({ baseUrl: process.env.GATEWAY });
