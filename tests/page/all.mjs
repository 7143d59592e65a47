// Every test against one node:
//   node all.mjs URL AMQP_PORT [FOLDER FOR PICTURES]
import { alteration } from "./alteration.mjs";
import { end } from "./browser.mjs";
import { day } from "./day.mjs";
import { deadLetters } from "./dead_letters.mjs";
import { delayedMessages } from "./delayed.mjs";
import { everybody } from "./everybody.mjs";
import { many } from "./many.mjs";
import { messageGroups } from "./message_groups.mjs";
import { offers } from "./offers.mjs";
import { plans } from "./plans.mjs";
import { unchanged } from "./unchanged.mjs";
import { why } from "./why.mjs";

const [url, port, pictures] = process.argv.slice(2);
await day(url);
await deadLetters(url, pictures);
await delayedMessages(url, pictures);
await why(url, port);
await messageGroups(url, port, pictures);
await alteration(url, pictures);
await plans(url);
await unchanged(url, port);
await everybody(url, pictures);
await offers(url, port);
await many(url);
await end();
