// A site on Apostrophe: an editor publishes articles and a page, and a visitor searches.
const assert = require('node:assert/strict');
const apostrophe = require('apostrophe');

async function main() {
  const apos = await apostrophe({
    root: module,
    shortName: 'site',
    autoBuild: false,
    argv: { _: [] },
    modules: {
      '@apostrophecms/db': { options: { uri: process.env.DATABASE_URI } },
      '@apostrophecms/express': { options: { address: '127.0.0.1', session: { secret: 'only for this test' } } },
      // The usual image processor needs an install script, and this site has no images.
      '@apostrophecms/uploadfs': { options: { uploadfs: { image: { init: (options, done) => done() } } } },
      article: { extend: '@apostrophecms/piece-type', options: { publicApiProjection: { title: 1 } } },
    },
  });
  const headers = { 'Content-Type': 'application/json' };
  async function call(method, path, body) {
    const url = `http://127.0.0.1:${process.env.PORT}/api/v1/${path}`;
    const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${text}`);
    return text && JSON.parse(text);
  }
  const titles = async (query) => (await call('GET', `article?${query}`)).results.map((article) => article.title);

  const editor = { username: 'ann', password: 'a long password' };
  await apos.user.insert(apos.task.getReq(), { ...apos.user.newInstance(), ...editor, title: 'Ann', role: 'admin' });
  headers.Authorization = `Bearer ${(await call('POST', '@apostrophecms/login/login', editor)).token}`;
  const first = await call('POST', 'article', { title: 'Baking bread' });
  const second = await call('POST', 'article', { title: 'Baking bread' });
  assert.notEqual(first.slug, second.slug);
  await call('PATCH', `article/${second._id}`, { title: 'Baking cakes' });
  const page = { title: 'About', type: '@apostrophecms/home-page', _targetId: '_home', _position: 'lastChild' };
  await call('POST', '@apostrophecms/page', page);
  assert.deepEqual((await call('GET', '@apostrophecms/page'))._children.map((child) => child.title), ['About']);

  delete headers.Authorization;
  assert.deepEqual(await titles('search=baking+cakes'), ['Baking cakes', 'Baking bread']);
  assert.deepEqual(await titles('autocomplete=cak'), ['Baking cakes']);
}

main().then(() => {
  console.log('all steps passed');
  process.exit(0);
});
