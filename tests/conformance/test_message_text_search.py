"""A search of a queue finds what the listing of its messages shows."""

import urllib.parse

from harness import case, eq, until_count


@case(oracle=False, reason="RabbitMQ cannot search a queue")
def test_a_search_finds_numbers_in_headers_and_letters_of_any_case(env):
    vhost = env.vhost()
    ch = env.ch(vhost=vhost)
    ch.declare("q", durable=True)
    messages = {"number": ("", {"order": 4711815}), "nested": ("", {"lines": [{"item": -90210}]}),
                "flag": ("", {"paid": True}), "body": ("Herr Müller", {}), "header": ("", {"to": "müller"}),
                "astride": ("." * (32768 - 2) + "MÜLLER", {}), "greek": ("οδος", {}), "other": ("Muller", {})}
    for name, (body, headers) in messages.items():
        ch.publish("", "q", body.encode(), {"message_id": name, "headers": headers})
    until_count(ch, "q", len(messages))
    for text, names in {"4711815": ["number"], "-90210": ["nested"], "true": ["flag"], "ΟΔΟΣ": ["greek"],
                        "mÜller": ["body", "header", "astride"], "headers": []}.items():
        found = env.http("GET", f"/api/queues/{vhost}/q/messages?text={urllib.parse.quote(text)}")[1]
        eq([one["properties"]["message_id"] for one in found["messages"]], names, text)
