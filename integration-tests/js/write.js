// Appends three messages with the protocol's TypeScript client, and closes the stream.
import { DurableStream } from "@durable-streams/client";

const stream = await DurableStream.connect({ url: process.argv[2] });
for (const n of [1, 2, 3]) await stream.append(JSON.stringify({ n }));
await stream.close();
