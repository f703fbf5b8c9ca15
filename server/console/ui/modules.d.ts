// The files that the build turns into modules.
declare module '*.graphql' {
  const text: string;
  export default text;
}
declare module '*.css';
