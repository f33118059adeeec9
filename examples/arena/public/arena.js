// The game's page. It calls procedures, and shows whatever its subscriptions deliver.
import { connect } from "/perilune/client.js";

const db = connect({ gateway: location.origin });

/** @param {string} selector */
const find = (selector) =>
  /** @type {HTMLInputElement} */ (document.querySelector(selector));

/**
 * @param {string} selector
 * @param {string[]} texts
 */
function showList(selector, texts) {
  find(selector).replaceChildren(
    ...texts.map((textContent) =>
      Object.assign(document.createElement("li"), { textContent }),
    ),
  );
}

/** @param {any} error */
function report(error) {
  if (error.code === "MissingAuthenticationTokenException") {
    setSession(undefined);
  } else {
    find("#problem").textContent = `That did not work: ${error.message}.`;
  }
}

/** @param {Error | undefined} error */
function onOutage(error) {
  find("#offline").textContent = error
    ? "The server does not answer. Trying again."
    : "";
}

/**
 * Shows each result of a procedure, until the subscription is closed.
 * @param {string} name
 * @param {(result: any) => void} show
 */
function follow(name, show) {
  const subscription = db.subscribe(name, {}, { onOutage });
  (async () => {
    for await (const result of subscription) {
      show(result);
    }
  })().catch(report);
  return subscription;
}

/** @param {{ Id: string, Handle: string, Gold: number, Floors: number, ReadyAt?: number }} tower */
function showTower({ Id, Handle, Gold, Floors, ReadyAt }) {
  find("#id").textContent = Id;
  find("#handle").textContent = Handle;
  find("#gold").textContent = String(Gold);
  find("#floors").textContent = String(Floors);
  find("#work").textContent = ReadyAt
    ? `The next floor is ready at ${new Date(1000 * ReadyAt).toLocaleString()}.`
    : "";
}

/** @param {{ Points: number, Rank: number }} standing */
function showStanding({ Points, Rank }) {
  find("#points").textContent = String(Points);
  find("#rank").textContent = String(Rank);
}

/** @type {ReturnType<typeof follow>[]} */
let ownSubscriptions = [];

/** @param {string | undefined} session */
function setSession(session) {
  for (const subscription of ownSubscriptions) {
    subscription.close();
  }
  // The next player may use the same window.
  for (const selector of ["#search", "#delete input"]) {
    find(selector).value = "";
  }
  showList("#found", []);
  find("#problem").textContent = "";
  db.session = session;
  sessionStorage.setItem("session", session ?? "");
  find("#enter").hidden = Boolean(session);
  find("#game").hidden = !session;
  ownSubscriptions = session
    ? [follow("tower", showTower), follow("standing", showStanding)]
    : [];
}

/**
 * @param {string} selector of a form
 * @param {(fields: Record<string, any>, button: string) => Promise<unknown>} act
 */
function onSubmit(selector, act) {
  find(selector).addEventListener("submit", (event) => {
    const form = /** @type {HTMLFormElement} */ (event.target);
    const button = /** @type {HTMLButtonElement} */ (event.submitter);
    event.preventDefault();
    find("#problem").textContent = "";
    act(Object.fromEntries(new FormData(form)), button.value).then(
      () => form.reset(),
      report,
    );
  });
}

// Replies can overtake each other, so only that for the current text is shown.
async function search() {
  const text = find("#search").value;
  /** @type {{ Handle: string, Floors: number }[]} */
  const players = await db.read("find_players", { text });
  if (text === find("#search").value) {
    showList(
      "#found",
      players.map(({ Handle, Floors }) => `${Handle} (floors: ${Floors})`),
    );
  }
}

/** @param {{ Handle: string, Points: number }[]} leaders */
function showLeaders(leaders) {
  showList(
    "#leaders",
    leaders.map(({ Handle, Points }) => `${Handle}: ${Points}`),
  );
  // Players with equal points share a rank.
  const points = leaders.map(({ Points }) => Points);
  for (const [i, item] of find("#leaders").querySelectorAll("li").entries()) {
    item.value = 1 + points.indexOf(points[i]);
  }
}

onSubmit("#enter", async ({ handle, password }, procedure) =>
  setSession(await db.call(procedure, { handle: handle.trim(), password })),
);
onSubmit("#build", ({ seconds }) =>
  db.call("build", { seconds: Number(seconds) }),
);
onSubmit("#delete", async ({ password }) => {
  await db.call("delete_account", { password });
  setSession(undefined);
});
find("#leave").addEventListener("click", () =>
  db.call("sign_out", {}).then(() => setSession(undefined), report),
);
find("#search").addEventListener("input", () => search().catch(report));
setSession(sessionStorage.getItem("session") || undefined);
follow("leaders", showLeaders);
