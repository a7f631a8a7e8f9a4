#!/bin/sh
# Starts both services, and orders one item. Run it as: rollcall dev -- sh test.sh
# Without --port, each service takes a free one, so several tests can run at once. That needs Linux.
set -e
rollcall run --service prices --check http:/ -- node prices.js &
rollcall run --service shop --check http:/healthz --uses prices -- node shop.js &
rollcall service wait prices
rollcall service wait shop
rollcall run --service test --port 0 --drain 0s --uses shop -- node -e '
  const answer = await (await fetch(process.env.SHOP_URL)).text();
  assert.equal(answer, "sold one item for 4.20\n");
  console.log("passed");'
