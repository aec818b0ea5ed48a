// Counts the time left down. It starts from the node's figure, so the browser's clock and time zone do not matter.

const MINUTE_MS = 60_000;

/**
 * The same wording as `time_left` in flights/desk.html.
 * @param {number} left minutes; negative after the arrival
 * @returns {string}
 */
function worded(left) {
  if (left === 0) return "Now";
  const minutes = Math.abs(left);
  let duration = `${minutes} min`;
  if (minutes >= 2880) duration = `${Math.floor(minutes / 1440)} days`;
  else if (minutes >= 60) duration = `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return left > 0 ? `In ${duration}` : `${duration} ago`;
}

function countDown() {
  for (const figure of document.querySelectorAll("[data-minutes-left]")) {
    // A live update keeps the element, but removes this attribute when it brings a new figure.
    const since = Number(figure.getAttribute("data-counted-from") ?? Date.now());
    figure.setAttribute("data-counted-from", String(since));
    const text = worded(Number(figure.getAttribute("data-minutes-left")) - Math.floor((Date.now() - since) / MINUTE_MS));
    if (figure.textContent !== text) figure.textContent = text;
  }
}

countDown();
setInterval(countDown, MINUTE_MS / 6);
