// Loads the console, and tries again if that fails: browsers abort requests when the device's network changes.

const RETRY_MS = 2000;

import("./main.js").catch((error) => {
  console.error(error);
  setTimeout(() => location.reload(), RETRY_MS);
});
